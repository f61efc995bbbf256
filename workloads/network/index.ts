/** The controllers of endpoints and of external addresses. */
export { ingressAddressController, loadBalancerController } from './addresses';
export { endpointSliceController } from './endpoint-slices';
export { endpointsController } from './endpoints';
export { mirroringController } from './mirroring';
export { serviceProxyController } from './service-proxy';
