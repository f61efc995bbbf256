// The operator of ../explore, written with controller-runtime. It has the same bug.
package main

import (
	"context"
	"log"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
)

var siteKind = schema.GroupVersionKind{Group: "example.com", Version: "v1", Kind: "Site"}

type reconciler struct{ client.Client }

func (r reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	site := newSite()
	if err := r.Get(ctx, request.NamespacedName, site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	result, err := r.ensureDeployment(ctx, site)
	if err != nil {
		return ctrl.Result{}, err
	}
	ctrl.LoggerFrom(ctx).Info("Reconciled the Deployment", "result", result)
	// The bug: a Deployment that already exists does not prove that its Service does.
	if result != controllerutil.OperationResultCreated {
		return ctrl.Result{}, nil
	}
	return ctrl.Result{}, r.ensureService(ctx, site)
}

func (r reconciler) ensureDeployment(ctx context.Context, site *unstructured.Unstructured) (controllerutil.OperationResult, error) {
	deployment := &appsv1.Deployment{ObjectMeta: metadataFor(site)}
	deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: labelsFor(site)}
	deployment.Spec.Template.Labels = labelsFor(site)
	deployment.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web"}}
	return ctrl.CreateOrUpdate(ctx, r, deployment, func() error {
		image, _, err := unstructured.NestedString(site.Object, "spec", "image")
		deployment.Spec.Template.Spec.Containers[0].Image = image
		return err
	})
}

func (r reconciler) ensureService(ctx context.Context, site client.Object) error {
	service := &corev1.Service{ObjectMeta: metadataFor(site)}
	service.Spec.Ports = []corev1.ServicePort{{Port: 80}}
	_, err := ctrl.CreateOrUpdate(ctx, r, service, func() error {
		service.Spec.Selector = labelsFor(site)
		return nil
	})
	return err
}

func newSite() *unstructured.Unstructured {
	site := &unstructured.Unstructured{}
	site.SetGroupVersionKind(siteKind)
	return site
}

func metadataFor(site client.Object) metav1.ObjectMeta {
	owners := []metav1.OwnerReference{*metav1.NewControllerRef(site, siteKind)}
	return metav1.ObjectMeta{Namespace: site.GetNamespace(), Name: site.GetName(), OwnerReferences: owners}
}

func labelsFor(site client.Object) map[string]string {
	return map[string]string{"site": site.GetName()}
}

func run() error {
	// Several copies run at once during a search, so none may listen on a fixed port.
	options := ctrl.Options{Metrics: server.Options{BindAddress: "0"}}
	manager, err := ctrl.NewManager(ctrl.GetConfigOrDie(), options)
	if err != nil {
		return err
	}
	err = ctrl.NewControllerManagedBy(manager).
		For(newSite()).
		Owns(&appsv1.Deployment{}).
		Owns(&corev1.Service{}).
		Complete(reconciler{manager.GetClient()})
	if err != nil {
		return err
	}
	return manager.Start(ctrl.SetupSignalHandler())
}

func main() {
	ctrl.SetLogger(zap.New())
	if err := run(); err != nil {
		log.Fatal(err)
	}
}
