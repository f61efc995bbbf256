# One object of each kind of Forklift, which moves virtual machines into a cluster.
apiVersion: forklift.konveyor.io/v1beta1
kind: ForkliftController
metadata: { name: controller }
spec: { feature_ui_plugin: true }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: Provider
metadata: { name: vcenter }
spec:
  type: vsphere
  url: https://vcenter.example.com/sdk
  secret: { name: vcenter, namespace: default }
  settings: { sdkEndpoint: vcenter }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: Host
metadata: { name: esxi }
spec:
  id: host-44
  ipAddress: 192.0.2.44
  provider: { name: vcenter, namespace: default }
  secret: { name: esxi, namespace: default }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: NetworkMap
metadata: { name: networks }
spec:
  map:
    - source: { id: network-1 }
      destination: { type: pod }
    - source: { name: storage }
      destination: { type: multus, name: storage, namespace: default }
  provider:
    source: { name: vcenter, namespace: default }
    destination: { name: host, namespace: default }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: StorageMap
metadata: { name: storage }
spec:
  map:
    - source: { id: datastore-1 }
      destination: { storageClass: fast, accessMode: ReadWriteOnce }
  provider:
    source: { name: vcenter, namespace: default }
    destination: { name: host, namespace: default }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: Hook
metadata: { name: before }
spec: { image: quay.io/example/hook, deadline: 60 }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: Plan
metadata: { name: plan }
spec:
  type: warm
  targetNamespace: machines
  targetLabels: { moved: 'yes' }
  map:
    network: { name: networks, namespace: default }
    storage: { name: storage, namespace: default }
  provider:
    source: { name: vcenter, namespace: default }
    destination: { name: host, namespace: default }
  vms:
    - id: vm-7
      hooks: [{ hook: { name: before, namespace: default }, step: PreHook }]
---
apiVersion: forklift.konveyor.io/v1beta1
kind: Migration
metadata: { name: migration }
spec:
  plan: { name: plan, namespace: default }
  cutover: '2026-01-02T03:04:05Z'
---
apiVersion: forklift.konveyor.io/v1beta1
kind: OpenstackVolumePopulator
metadata: { name: openstack }
spec: { identityUrl: https://openstack.example.com/v3, imageId: image-1, secretName: openstack }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: OvirtVolumePopulator
metadata: { name: ovirt }
spec: { engineUrl: https://ovirt.example.com, engineSecretName: ovirt, diskId: disk-1 }
---
apiVersion: forklift.konveyor.io/v1beta1
kind: VSphereXcopyVolumePopulator
metadata: { name: xcopy }
spec:
  { vmId: vm-7, vmdkPath: '[datastore] vm-7.vmdk', secretName: array, storageVendorProduct: ontap }
