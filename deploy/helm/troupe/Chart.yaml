apiVersion: v2
name: troupe
description: The nodes of one Troupe cluster, with their store in PostgreSQL
type: application
version: 0.7.0
# For the sleep before a stop.
kubeVersion: ">=1.30.0-0"
