/** Installs each store into a project of its own, as a user would. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { npm } from '../../cluster-test/launch/fixtures/cache';
import type { Build } from '../harness/builds';

/** A project with one dependency. */
export interface Project {
  readonly folder: string;
  readonly installedMib: number;
  readonly packages: number;
  /** Removes what the packages have written into the project since the install. */
  readonly removeCaches: () => void;
}

/** Installs a tarball or `NAME@VERSION` into a new folder of `parent`. */
export function install(parent: string, specifier: string): Project {
  const folder = mkdtempSync(join(parent, 'project-'));
  writeFileSync(join(folder, 'package.json'), '{}');
  npm(folder, 'install', '--prefer-offline', specifier);
  const modules = join(folder, 'node_modules');
  const lock = readFileSync(join(modules, '.package-lock.json'), 'utf8');
  const files = (): string[] => readdirSync(modules, { recursive: true, encoding: 'utf8' });
  const installed = new Set(files());
  return {
    folder,
    installedMib: diskMib(modules),
    packages: Object.keys((JSON.parse(lock) as { packages: object }).packages).length,
    removeCaches() {
      for (const file of files()) {
        if (!installed.has(file)) rmSync(join(modules, file), { recursive: true, force: true });
      }
    },
  };
}

/** Packs a build into a new folder of `parent`, and returns the tarball's path. */
export function pack(parent: string, { command }: Build): string {
  const folder = mkdtempSync(join(parent, 'tarball-'));
  npm(join(command, '../../..'), 'pack', '--ignore-scripts', '--pack-destination', folder);
  return join(folder, ...readdirSync(folder));
}

/** The disk space that is allocated to a folder. */
export function diskMib(folder: string): number {
  return Number.parseInt(execFileSync('du', ['-sk', folder], { encoding: 'utf8' })) / 1024;
}
