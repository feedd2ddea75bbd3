apiVersion: v2
name: traffic
description: A Deployment with traffic weights, its Services and its route
version: 1.0.0
