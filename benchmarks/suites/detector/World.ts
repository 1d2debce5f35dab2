/**
 * Nodes on virtual time, with faults that the simulator does not have: delays with any distribution, and paused
 * processes. Like a real event loop, a process fires its timers after a pause before it reads its sockets.
 */
import type { NodeId } from "synod"
import type { Protocol, Vocabulary } from "synod/core/Protocol"
import { Heap } from "../../../src/core/Heap.js"
import { Recorder } from "../../../src/core/Recorder.js"

/** All times in milliseconds. */
export interface Conditions {
  /** How long a message takes, or `undefined` if it is lost. */
  readonly travel: (from: NodeId.NodeId, to: NodeId.NodeId, now: number) => number | undefined
  /** The only randomness of the protocol. */
  readonly choose: (n: number, label: string) => number
}

interface Item {
  readonly at: number
  readonly order: number
  readonly run: () => void
}

/** A node that is down has no state; its durable part waits. */
interface Host<P extends Vocabulary> {
  readonly id: NodeId.NodeId
  readonly protocol: Protocol<P>
  state: P["state"] | undefined
  durable: P["durable"]
  life: number
  /** Until when it stands still, and what reached it meanwhile. */
  wakesAt: number
  readonly timers: Map<string, number>
  late: Array<() => void>
  unread: Array<() => void>
}

/** A group of nodes that run one protocol. Time passes in `run`. */
export class World<P extends Vocabulary> {
  now = 0
  sent = 0
  private order = 0
  private readonly agenda = new Heap<Item>((a, b) => a.at < b.at || (a.at === b.at && a.order < b.order))
  private readonly hosts: ReadonlyMap<NodeId.NodeId, Host<P>>
  private readonly out: Recorder<P>

  constructor(
    readonly nodes: ReadonlyArray<NodeId.NodeId>,
    /** `clock` is the wall's: only a detector that is wrong about time asks for it. */
    protocol: (clock: () => number) => Protocol<P>,
    readonly conditions: Conditions,
    private readonly onEvent: (node: NodeId.NodeId, event: P["event"]) => void
  ) {
    this.out = new Recorder(conditions.choose)
    const shared = protocol(() => this.now)
    this.hosts = new Map(nodes.map((id) => [id, {
      id,
      protocol: shared,
      state: undefined,
      durable: shared.durable?.empty,
      life: 0,
      wakesAt: 0,
      timers: new Map(),
      late: [],
      unread: []
    }]))
    for (const id of nodes) this.boot(id)
  }

  at(time: number, run: () => void): void {
    this.agenda.push({ at: Math.max(time, this.now), order: this.order++, run })
  }

  run(until: number): void {
    for (let next = this.agenda.peek(); next !== undefined && next.at <= until; next = this.agenda.peek()) {
      this.agenda.pop()
      this.now = next.at
      next.run()
    }
    this.now = until
  }

  state(node: NodeId.NodeId): P["state"] | undefined {
    return this.hosts.get(node)?.state
  }

  boot(node: NodeId.NodeId): void {
    const host = this.hosts.get(node)!
    host.life++
    this.step(host, (out) => host.protocol.start({ id: node, nodes: this.nodes }, host.durable, out))
  }

  crash(node: NodeId.NodeId): void {
    const host = this.hosts.get(node)!
    host.life++
    host.state = undefined
    host.timers.clear()
    host.late = []
    host.unread = []
    host.wakesAt = 0
  }

  /** Stands still: neither timers nor messages reach it before it wakes. */
  pause(node: NodeId.NodeId, millis: number): void {
    const host = this.hosts.get(node)!
    if (host.state === undefined) return
    host.wakesAt = Math.max(host.wakesAt, this.now + millis)
    this.at(host.wakesAt, () => {
      if (this.now < host.wakesAt) return
      const due = [...host.late, ...host.unread]
      host.late = []
      host.unread = []
      for (const run of due) run()
    })
  }

  private arm(host: Host<P>, timer: P["timer"], at: number): void {
    const key = JSON.stringify(timer)
    const armed = this.order
    host.timers.set(key, armed)
    const fire = (): void => {
      if (host.timers.get(key) !== armed) return
      if (this.now < host.wakesAt) {
        host.late.push(fire)
        return
      }
      host.timers.delete(key)
      this.step(host, (out) => host.protocol.onTimer!(host.state, timer, out))
    }
    this.at(at, fire)
  }

  private receive(host: Host<P>, from: NodeId.NodeId, message: P["message"]): void {
    const { life } = host
    const read = (): void => {
      if (host.life !== life || host.state === undefined) return
      this.step(host, (out) => host.protocol.onMessage(host.state, from, message, out))
    }
    if (this.now < host.wakesAt) host.unread.push(read)
    else read()
  }

  private step(host: Host<P>, handle: (out: Recorder<P>) => P["state"]): void {
    const { out } = this
    host.state = handle(out)
    for (const record of out.records) host.durable = host.protocol.durable!.fold(host.durable, record)
    for (const effect of out.effects) {
      if (effect._tag === "SetTimer") this.arm(host, effect.timer, this.now + effect.min)
      else if (effect._tag === "CancelTimer") host.timers.delete(JSON.stringify(effect.timer))
      else if (effect._tag === "Emit") this.onEvent(host.id, effect.event)
      else if (effect._tag === "Send") {
        this.sent++
        const { message, to } = effect
        const travel = this.conditions.travel(host.id, to, this.now)
        const target = this.hosts.get(to)
        if (travel !== undefined && target !== undefined) {
          this.at(this.now + travel, () => this.receive(target, host.id, message))
        }
      }
    }
    out.clear()
  }
}
