/**
 * The failure detector of an actor system: `protocols/failure-detector/Heartbeat` with an adaptive timeout, between
 * nodes whose actors communicate. It stores nothing on disk, because sessions distinguish the processes of a node (see
 * `protocols/actor-session`). A node that remains suspected and silent for `lostAfter` is lost. It is watched again
 * after the next contact.
 */
import type { NodeId } from "../../../core/NodeId.js"
import { requestId } from "../../../core/Protocol.js"
import { Recorder } from "../../../core/Recorder.js"
import type { Event, Request } from "../../../protocols/failure-detector/Detector.js"
import * as Heartbeat from "../../../protocols/failure-detector/Heartbeat.js"

export interface DetectorOptions {
  /** Milliseconds between two heartbeats. */
  readonly interval: number
  /** Milliseconds for which a node must be suspected before it is lost. */
  readonly lostAfter: number
  readonly send: (to: NodeId, message: Heartbeat.Message) => void
  /** Returns a number that grows while a node shows signs of life. Its heartbeats may wait behind other frames. */
  readonly signsOf: (node: NodeId) => number
  /** Calls a function after some milliseconds. */
  readonly after: (millis: number, run: () => void) => void
  readonly onLost: (node: NodeId) => void
}

type Step = (out: Recorder<Heartbeat.Words>) => Heartbeat.State

const request = requestId(0, 0) // the answer to this request contains no information

export class Detector {
  private readonly protocol
  private state: Heartbeat.State
  /**
   * The protocol uses randomness only to choose nodes that it asks about a silent node. This detector asks none: that
   * other nodes still hear the silent node does not help this one.
   */
  private readonly out = new Recorder<Heartbeat.Words>(() => 0)
  private readonly suspicions = new Map<NodeId, Event>()

  constructor(id: NodeId, private readonly options: DetectorOptions) {
    const { interval } = options
    this.protocol = Heartbeat.adaptive({ interval, timeout: 2 * interval, most: 60 * interval, ticks: 2 }).protocol
    this.state = this.protocol.start({ id, nodes: [] }, 0, this.out)
    this.perform()
  }

  watch(node: NodeId): void {
    this.request({ _tag: "Watch", node })
  }

  forget(node: NodeId): void {
    this.suspicions.delete(node)
    this.request({ _tag: "Forget", node })
  }

  isSuspected(node: NodeId): boolean {
    return this.suspicions.has(node)
  }

  receive(from: NodeId, message: Heartbeat.Message): void {
    this.step((out) => this.protocol.onMessage(this.state, from, message, out))
  }

  private request(wish: Request): void {
    this.step((out) => this.protocol.onRequest?.(this.state, request, wish, out) ?? this.state)
  }

  private step(step: Step): void {
    this.state = step(this.out)
    this.perform()
  }

  private perform(): void {
    const effects = [...this.out.effects]
    this.out.clear()
    for (const effect of effects) {
      if (effect._tag === "Send") this.options.send(effect.to, effect.message)
      else if (effect._tag === "Emit") this.onEvent(effect.event)
      else if (effect._tag === "SetTimer") {
        this.options.after(
          effect.min,
          () => this.step((out) => this.protocol.onTimer?.(this.state, effect.timer, out) ?? this.state)
        )
      }
    }
  }

  private onEvent(event: Event): void {
    const { node } = event
    if (event._tag === "Trust") {
      this.suspicions.delete(node)
      return
    }
    this.suspicions.set(node, event)
    this.awaitLoss(event)
  }

  private awaitLoss(suspicion: Event): void {
    const { after, lostAfter, onLost, signsOf } = this.options
    const { node } = suspicion
    const signs = signsOf(node)
    after(lostAfter, () => {
      if (this.suspicions.get(node) !== suspicion) return
      if (signsOf(node) === signs) onLost(node)
      else this.awaitLoss(suspicion)
    })
  }
}
