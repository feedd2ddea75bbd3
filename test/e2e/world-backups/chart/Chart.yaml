apiVersion: v2
name: world
description: A game server's chart that knows nothing of Holdfast.
version: 1.0.0
