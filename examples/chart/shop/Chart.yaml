apiVersion: v2
name: shop
description: A web server with a database migration and a nightly report
version: 0.1.0
