/** Narrows the SBOM of the whole checkout to what a user of the package gets. */

/** The fields of a CycloneDX component that the selection reads or changes. */
interface Component {
  /** npm writes `name@version`. */
  readonly 'bom-ref': string;
  readonly name: string;
  readonly type: string;
  readonly scope: string;
  readonly properties: readonly { readonly name: string; readonly value: string }[];
}

/** The fields of a CycloneDX document that the selection reads or changes. */
export interface Bom {
  readonly metadata: { readonly component: Component };
  readonly components: readonly Component[];
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[];
}

/** The package's name, and what it brings, each as `name@version`. */
interface Shipped {
  readonly name: string;
  /** Packages that npm installs beside it. */
  readonly installed: readonly string[];
  /** Packages with code in its bundles. */
  readonly bundled: readonly string[];
  /** Packages from which the build takes only data. */
  readonly data: readonly string[];
}

/** Keeps the shipped components, and the dependencies among them. */
export function selectShipped(bom: Bom, shipped: Shipped): Bom {
  const refs = [...new Set([...shipped.installed, ...shipped.bundled, ...shipped.data])].sort();
  const root = bom.metadata.component;
  const dependenciesOf = (ref: string): string[] => {
    if (shipped.data.includes(ref)) return [];
    // npm 10 lists a package once for each place where it is installed.
    const entries = bom.dependencies.filter((each) => each.ref === ref);
    return refs.filter((other) => entries.some(({ dependsOn }) => dependsOn.includes(other)));
  };
  return {
    ...bom,
    // npm names the root after the checkout's folder.
    metadata: { ...bom.metadata, component: { ...root, name: shipped.name } },
    components: refs.map((ref) => componentOf(bom, ref, shipped)),
    dependencies: [root['bom-ref'], ...refs].map((ref) => ({
      ref,
      dependsOn: dependenciesOf(ref),
    })),
  };
}

/** npm marks a bundled package as optional and for development, so scanners would skip it. */
function componentOf(bom: Bom, ref: string, { bundled, data }: Shipped): Component {
  const component = bom.components.find((each) => each['bom-ref'] === ref);
  if (component === undefined)
    throw new Error(`The package has ${ref}, but the lock file does not.`);
  if (!bundled.includes(ref) && !data.includes(ref)) return { ...component, properties: [] };
  return {
    ...component,
    type: data.includes(ref) ? 'data' : component.type,
    scope: 'required',
    properties: [{ name: 'cdx:npm:package:bundled', value: 'true' }],
  };
}
