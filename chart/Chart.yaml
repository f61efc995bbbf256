apiVersion: v2
name: keelson
description: Three members of keelson's store, which serve etcd's API
version: 0.1.0
kubeVersion: '>=1.25.0-0'
