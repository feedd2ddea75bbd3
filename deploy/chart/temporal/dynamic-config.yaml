# Without this, the ports for membership would admit anyone.
system.enableRingpopTLS: [{ value: true }]
# A controller uses its search attributes right after it has registered them.
system.forceSearchAttributesCacheRefreshOnRead: [{ value: true }]
# Partitions only add latency at Holdfast's rate of tasks.
matching.numTaskqueueReadPartitions: [{ value: 1 }]
matching.numTaskqueueWritePartitions: [{ value: 1 }]
# A dead node closes no connection. Without these pings, its controller's open polls would swallow tasks for a minute.
frontend.keepAliveTime: [{ value: 3s }]
frontend.keepAliveTimeout: [{ value: 5s }]
# A pod that stops hands its work to the other one first.
frontend.shutdownDrainDuration: [{ value: 3s }]
history.shutdownDrainDuration: [{ value: 3s }]
matching.shutdownDrainDuration: [{ value: 3s }]
