// Two ways to start the Job of a Backup. Each returns the Job's name.

/** The bug: a create that times out may have succeeded, and then the retry adds a second Job. */
export async function startJobWithGeneratedName(batch, backup) {
  const { name, namespace } = backup.metadata;
  const body = jobFor(backup, { generateName: `${name}-` });
  const job = await batch.createNamespacedJob({ namespace, body });
  return job.metadata.name;
}

/** The fix: the name follows from the Backup, so a retry meets the Job of the first attempt. */
export async function startJobWithStableName(batch, backup) {
  const { uid, namespace } = backup.metadata;
  const name = `backup-${uid}`;
  try {
    await batch.createNamespacedJob({ namespace, body: jobFor(backup, { name }) });
  } catch (error) {
    if (error.code !== 409) throw error;
  }
  return name;
}

function jobFor({ apiVersion, kind, metadata: { name, uid }, spec }, naming) {
  const container = { name: 'dump', image: 'postgres', command: ['pg_dump', spec.database] };
  return {
    metadata: { ...naming, ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] },
    spec: { template: { spec: { restartPolicy: 'Never', containers: [container] } } },
  };
}
