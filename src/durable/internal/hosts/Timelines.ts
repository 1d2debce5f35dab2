/**
 * Keeps durable actors from serving on two servers of one store, by the rules of `Guard`. Its notes are rows of `members`. They
 * name the store's identity, so `synod actors recover` lifts them by changing that.
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../core/NodeId.js"
import type { Endpoint } from "../../../network/Network.js"
import type { View, Write } from "../../../protocols/durable-actors/Rows.js"
import { nodeOf } from "../../../protocols/durable-actors/Types.js"
import { Guard, type Sight } from "../../../services/internal/timelines/Guard.js"
import { isNote } from "../../../services/internal/timelines/notes.js"
import type { Tasks } from "../runtime/Tasks.js"
import { identityIn, note, numberOf } from "../stores/lineage.js"
import { ActorStoreError, type ActorStoreService } from "../stores/types.js"
import type { Marked } from "./Lineage.js"
import { hostsIn } from "./notes.js"
import { messageOf, sideIn } from "./sides.js"

export class Timelines {
  /** The store for all parts of this node. Its calls fail while the node must not use its server. */
  readonly store: ActorStoreService
  endpoint: Endpoint<Marked> | undefined = undefined
  private readonly rules: Guard
  private identity = 0

  constructor(
    private readonly bare: ActorStoreService,
    private readonly tasks: Tasks,
    isHost: boolean
  ) {
    this.rules = new Guard({
      node: bare.node,
      isHost,
      reset: "synod actors recover",
      directory: () => this.endpoint?.directory,
      veto: (server) => bare.services?.serverProblem?.(server),
      tell: (to, side) => {
        if (this.endpoint?.reachable(to)) this.endpoint.send(to, messageOf(this.identity, side))
      }
    })
    this.store = bare.timelineOf === undefined ? bare : {
      ...bare,
      coordinate: (writes, claims) => this.coordinate(() => bare.coordinate(writes, claims)),
      commit: (...given) => this.guard(() => bare.commit(...given)),
      get: (keys) => this.guard(() => bare.get(keys)),
      scan: (ranges) => this.guard(() => bare.scan(ranges))
    }
  }

  /** Why the node refuses calls. */
  get problem(): string | undefined {
    return this.rules.problem
  }

  onJoined(): void {
    this.rules.hasJoined = true
  }

  /** Returns whether the message was a timeline, which is not meant for the protocol. */
  receive(from: NodeId, one: Marked): boolean {
    const side = sideIn(one)
    if (side !== undefined && !this.tasks.isStopped) this.rules.receive(from, side)
    return side !== undefined
  }

  answer(question: string): string | undefined {
    return this.tasks.isStopped ? undefined : this.rules.answer(question)
  }

  /** True while this host must neither take actors nor connect to the listed hosts. */
  get keepsApart(): boolean {
    return this.rules.keepsApart
  }

  awaits(node: NodeId): boolean {
    return this.rules.awaits(node)
  }

  /** True if no message of the protocol may go to a node. It may come from a step that the node's server lacks. */
  withholds(node: NodeId): boolean {
    return this.problem !== undefined || this.awaits(node)
  }

  beat(): void {
    this.rules.beat()
  }

  /** The result of a call that was under way is withheld too. */
  private guard<A>(call: () => Effect.Effect<A, ActorStoreError>): Effect.Effect<A, ActorStoreError> {
    const unlessReplaced = <B>(next: () => Effect.Effect<B, ActorStoreError>): Effect.Effect<B, ActorStoreError> => {
      const { obstacle } = this.rules
      return obstacle === undefined ? next() : Effect.fail(new ActorStoreError({ detail: obstacle }))
    }
    return Effect.suspend(() =>
      unlessReplaced(() => Effect.flatMap(call(), (result) => unlessReplaced(() => Effect.succeed(result))))
    )
  }

  private coordinate(
    call: () => Effect.Effect<View<Uint8Array>, ActorStoreError>
  ): Effect.Effect<View<Uint8Array>, ActorStoreError> {
    const observed = (next: typeof call) => {
      const number = this.rules.begin()
      return Effect.flatMap(next(), (view) => Effect.as(this.observe(view, number), view))
    }
    const guarded = this.guard(() => observed(call))
    return Effect.suspend(() =>
      this.rules.obstacle === undefined
        ? guarded
        : Effect.zipRight(observed(() => this.bare.coordinate([], [])), guarded)
    )
  }

  private observe(view: View<Uint8Array>, call: number): Effect.Effect<void> {
    const { bare, problem, rules } = this
    this.identity = identityIn(view)
    const writes = rules.observe(this.sightOf(view), call).map(([key, value]): Write<Uint8Array> =>
      value === undefined ? { table: "members", key, value } : note(key, value)
    )
    if (rules.problem !== problem) this.tasks.run(rules.logChange("durable actors", problem))
    return writes.length === 0 ? Effect.void : Effect.ignore(bare.coordinate(writes, []))
  }

  private sightOf(view: View<Uint8Array>): Sight | undefined {
    const found = this.bare.timelineOf?.(view)
    return found && {
      own: { ...found, store: `${found.store}/${this.identity}` },
      identity: this.identity,
      addresses: () => hostsIn(view).flatMap(({ address, id }) => address ? [[nodeOf(id), address] as const] : []),
      notes: new Map(view.members.filter(([key]) => isNote(key)).map(([key, value]) => [key, numberOf(value)])),
      hosts: () => hostsIn(view).map(({ beat, id }) => [nodeOf(id), beat])
    }
  }
}
