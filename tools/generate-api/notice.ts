/** The text that names the sources of the generated data, as the Apache licence asks (K92). */
import type { ClientNode } from './client-node';

/** The NOTICE beside the generated files. */
export function noticeText({ version }: ClientNode): string {
  const lines = [
    'The files of this directory describe the API of Kubernetes and are',
    'generated when keelson is built, from:',
    '',
    '- the names, numbers and types of the fields that the Go modules k8s.io/api, apimachinery,',
    '  apiextensions-apiserver and kube-aggregator declare;',
    `- the descriptions in @kubernetes/client-node ${version}.`,
    '',
    'All are copyright The Kubernetes Authors, licensed under the Apache License, Version 2.0,',
    'whose text is in the file LICENSE of this directory.',
    '',
  ];
  return lines.join('\n');
}
