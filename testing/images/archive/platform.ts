/** The platforms of images, and which of them containerd runs on this machine. */

const ARCHITECTURES: Readonly<Record<string, string>> = {
  x64: 'amd64',
  x86_64: 'amd64',
  'x86-64': 'amd64',
  ia32: '386',
  i386: '386',
  aarch64: 'arm64',
  armhf: 'arm',
  armel: 'arm',
};
/** A 64-bit machine also runs the programs of its predecessor. */
const PREDECESSORS: Readonly<Record<string, string>> = {
  'linux/amd64': 'linux/386',
  'linux/arm64': 'linux/arm',
};

/** This machine's platform, as an image names it. */
export const PLATFORM = platformOf('', '');

/** Names a platform, such as `linux/amd64`. An empty part is taken to suit this machine. */
export function platformOf(os: string, architecture: string): string {
  const name = architecture.toLowerCase() || process.arch.replace('ppc64', 'ppc64le');
  return `${os.toLowerCase() || 'linux'}/${ARCHITECTURES[name] ?? name}`;
}

/** 0 if it does not run here. Of several images, the one with the highest rank is used. */
export function rankOf(platform: string): number {
  return [PREDECESSORS[PLATFORM], PLATFORM].indexOf(platform) + 1;
}
