/** What the swarm draws from. A part that is listed twice is drawn twice as often. */
import { multiPaxos, pbft, raft } from "./foundations/algorithms.js"
import type { Foundation, Workload } from "./Workload.js"
import { machine } from "./workloads/machine.js"
import { store } from "./workloads/store.js"

export const foundations: ReadonlyArray<Foundation> = [raft, raft, raft, multiPaxos, multiPaxos, multiPaxos, pbft]

export const workloads: ReadonlyArray<Workload> = [store, store, machine, machine]
