# The test passes the pod's spec.
pod: {}
