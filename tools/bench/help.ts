/** The text of `npm run bench -- --help`. The defaults that it names are set in arguments.ts. */

import { NEWEST_KUBERNETES } from '../devstack/binaries.ts';
import { STATE_NAMES } from './capacity/waiting.ts';

export const HELP = `Usage: npm run bench -- [options]

Starts local clusters and compares Holdfast with the native Deployment controller and with Argo Rollouts.
Progress, with the figures of each step, goes to standard error.
Kubernetes is ${NEWEST_KUBERNETES}, unless DEVSTACK_KUBERNETES names another version.

  --parts A,B        parts to run, or "all" (default: speed); rough times are for 2 otherwise idle CPUs
                       speed      throughput, CPU, memory and latency, against native      50 minutes
                       hooks      poll delay and cost of HookRuns that poll every second    3 minutes
                       fairness   one team's canary and lost pod, beside another's load     5 minutes
                       large-cluster  start, memory and CPU among 150,000 pods             5 minutes
                       capacity   Temporal's load from each operation and idle object      30 minutes
                       waiting    Temporal Cloud's Actions while nothing changes           50 minutes
                       fleet      writes, latency and history of a claim                    3 minutes
                       allocator  a burst of claims, against bare patches                   3 minutes
                       joins      1,000 simultaneous joins of one server                    1 minute
                       traffic    time from an abort until the route has weight 0           2 minutes
                       planner    one plan of 10,000 pods                                  30 seconds
                       placement  one VM placement among 1,000 nodes                       10 seconds
                       players    asking 5,000 servers for their players                   2 minutes
                       cli        CPU time of holdfast get, against kubectl get             2 minutes
                       guards     requests, CPU and memory for 1,000 PlayerGuards          15 minutes
                       evictions  a drain's reviews among 3 and 300 PlayerGuards           3 minutes
                       vm         a VM against bare qemu; needs root, else it is skipped    5 minutes
                       migration  a VM migration against bare qemu; needs root too          3 minutes
                       busy-vm    the same with fio and a slow link; needs root too        19 minutes
                       backup     a backup of a VM against bare restic                      8 minutes
                       world-backup  a world's backup at a stop, against bare restic        6 minutes
                       downtime   a slow pull and start, against native; needs root too    13 minutes
                       real-nodes  a real game's rollouts, against native; needs root      15 minutes
                       installation  memory of the chart's pods at rest; needs root        25 minutes
  --contenders A,B   speed: native, rolling, in-place, argo-rollouts (default: all)
  --rounds N         speed, fairness, capacity, allocator, joins, backup, world-backup, downtime, real-nodes: rounds; the report has their median and range (default 3)
  --rows A,B         speed: what to measure (default: all)
                       create     create one large workload
                       roll       roll one large workload
                       many       create and roll many small workloads
                       edit       roll one small workload: time to the first pod write, and history size
  --kind KIND        gamedeployment (default), or gamestatefulset with the Parallel policy
  --pod-shape SHAPE  speed: small (default), or realistic with three containers and 60 variables
  --max-unavailable N
                     speed: the budget of each workload (default: a quarter of its pods)
  --cpu-profile DIR  speed: write Holdfast's V8 CPU profiles to DIR/CONTENDER
  --pods N           speed: pods of the large workload (default 1000)
  --workloads N      speed: number of small workloads (default 100)
  --pods-each N      speed: pods per small workload (default 10)
  --edits N          speed: number of rolls in the edit row (default 5)
  --hooks N          hooks, fairness: number of HookRuns (default 500)
  --hook-seconds N   hooks: measurement time (default 120)
  --loads A,B        fairness: hooks, edits (default: all)
  --millicores N     fairness: limit the controller's CPU (default 0: no limit)
  --cluster-nodes N  large-cluster: number of nodes (default 5000)
  --cluster-pods N   large-cluster: number of pods, a third of them Holdfast's; at least 300 (default 150000)
  --cluster-seconds N
                     large-cluster: measurement time of the steady state (default 20)
  --cluster-variants A,B
                     large-cluster: deployments and vms enable those features; paged-lists declines watch-lists
  --idle-seconds N   capacity: each of two idle periods (default 600)
                     waiting: each state (default 600)
                     guards: the leader at rest (default 600)
                     installation: the rest of each installation (default 600)
  --states A,B       waiting: ${STATE_NAMES.join(', ')} (default: all)
  --fleet-pods N     fleet: number of pods, of which a fifth are free; at least 10 (default 1000)
  --fleet-seconds N  fleet: measurement time (default 120)
  --guards N         guards: number of PlayerGuards, half of them with a pod (default 1000)
  --aborts N         traffic: number of aborted canaries (default 15)
  --vm-rounds N      vm: repetitions of each measurement (default 5)
  --migration-rounds N
                     migration: live migrations on each side (default 3)
  --backup-mib N     backup: MiB of data on the disk, up to 2048 (default 1024)
  --methods A,B      downtime: how to update, or "all" (default: no-surge,in-place,surge)
                       no-surge   a Deployment with maxSurge: 0
                       in-place   a GameDeployment with InplaceUpdate
                       surge      a Deployment with its defaults
                       hot-patch  a GameDeployment with HotPatchUpdate
  --start-seconds N  downtime: the game's start; a pull takes as long, and then five times as long (default 3)
  --changes A,B      real-nodes: what to roll out (default: all)
                       image             a new image for 30 servers with spec.config
                       settings          new settings for them
                       image-service     a new image behind a Service; counts lost requests
                       settings-service  new settings behind a Service; counts lost requests
                       spare-cpu         a new image for 10 servers, two at a time
  --no-players       real-nodes: leave spec.players out of the GameDeployment
  --probe            real-nodes: give the servers a startup probe that sends the game's query
  --service          speed: put a Service in front of each workload
  --pairs N          run the parts N times under the latest release and under this checkout, in alternating order;
                     only for parts on simulated nodes, and needs a clone with its history
  --json             print JSON, with the CPU time of every process in every round; tables go to standard error
  --help             show this text
`;
