# Waits until a canary pod has had requests, and then asks five times what share of them has failed.
apiVersion: tkex.tencent.com/v1alpha1
kind: HookTemplate
metadata:
  name: shop-errors
spec:
  policy: Ordered
  metrics:
    # Without this, a canary that nobody has called would pass with no errors.
    - name: requests
      interval: 2s
      successfulLimit: 1
      consecutiveErrorLimit: 4
      successCondition: asInt(result) >= 10
      provider:
        web:
          url: http://shop-canary.default.svc/errors
          jsonPath: "{$.requests}"
    - name: error-percent
      interval: 2s
      count: 5
      failureLimit: 0
      successCondition: asInt(result) < 2
      provider:
        web:
          url: http://shop-canary.default.svc/errors
          jsonPath: "{$.percent}"
