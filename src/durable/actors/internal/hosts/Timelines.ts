/**
 * Keeps durable actors from serving on two servers of one store, by the rules of `Guard`. Its notes are rows of `members`. They
 * name the store's identity, so `synod actors recover` lifts them by changing that.
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../core/NodeId.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Endpoint } from "../../../../network/Network.js"
import type { Timeline } from "../../../../postgres/timeline.js"
import type { Claim, View, Write } from "../../../../protocols/durable-actors/Rows.js"
import { nodeOf } from "../../../../protocols/durable-actors/Types.js"
import { Guard, type Sight } from "../../../../services/consensus/internal/timelines/Guard.js"
import { fenced } from "../../../../services/consensus/internal/timelines/messages.js"
import { isNote } from "../../../../services/consensus/internal/timelines/notes.js"
import type { Side } from "../../../../services/consensus/internal/timelines/sides.js"
import type { Tasks } from "../runtime/Tasks.js"
import { identityIn, note, numberOf } from "../stores/lineage.js"
import { ActorStoreError, type ActorStoreService, ServerChanged } from "../stores/types.js"
import type { Message } from "./messages.js"
import { hostsIn } from "./notes.js"

export class Timelines {
  /** The store for all parts of this node. Its calls fail while the node must not use its server. */
  readonly store: ActorStoreService
  endpoint: Endpoint<Message> | undefined = undefined
  /** Called before a promoted standby, which may lack confirmed commits, gets any commit of this node. */
  readonly onPromotion = new Set<() => void>()
  readonly rules: Guard
  /** The server that the rules have judged last. */
  private server: Timeline | undefined = undefined
  private hasFailed = false
  private isLooking = false
  private readonly admission = new Microtask.Latch()
  /** Waits until the node may connect to others under its name. Undefined if it may at once. */
  readonly admitted: Effect.Effect<void> | undefined
  /** The calls that have met the fence wait here, until the next heartbeat at most. A failure would cost them a longer pause. */
  private readonly passage = new Microtask.Latch()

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
      hurry: () => this.look(),
      veto: (server) => bare.services?.serverProblem?.(server),
      tell: (to, side) => {
        if (this.endpoint?.reachable(to)) this.endpoint.send(to, { _tag: "Side", side })
      }
    })
    this.admitted = isHost && bare.timelineOf !== undefined ? this.admission.await : undefined
    this.store = bare.timelineOf === undefined ? bare : {
      ...bare,
      coordinate: (writes, claims) => this.coordinate(writes, claims),
      commit: (...given) => this.onServer(() => bare.commit(...given)),
      get: (keys) => this.onServer(() => bare.get(keys)),
      scan: (ranges) => this.onServer(() => bare.scan(ranges))
    }
  }

  /** Leaves the store to its other users, which follow a failover without a guard. */
  release(): void {
    this.bare.bindTo?.(undefined)
  }

  receive(from: NodeId, side: Side): void {
    if (!this.tasks.isStopped) this.rules.receive(from, side)
  }

  answer(question: string): string | undefined {
    return this.tasks.isStopped ? undefined : this.rules.answer(question)
  }

  /** True while this host must take no actors from that one. Behind the fence it could not serve them. */
  awaits(node: NodeId): boolean {
    return this.rules.awaits(node) || this.rules.isFenced
  }

  /** True if no message of the protocol may go to a node. It may come from a step that the node's server lacks. */
  withholds(node: NodeId): boolean {
    return this.isSeparatedFrom(node) || this.rules.keepsApart || this.rules.awaits(node)
  }

  /** True if the protocol must not get the messages of a node, because they may come from another server. */
  isSeparatedFrom(node: NodeId): boolean {
    return this.rules.obstacle !== undefined || this.rules.differsFrom(node)
  }

  beat(): void {
    this.rules.beat()
    this.passage.openUnsafe()
  }

  private look(): void {
    if (this.isLooking) return
    this.isLooking = true
    this.tasks.run(this.observed([], []), () => this.isLooking = false)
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

  /** A result of the previous server is withheld, because the present one may lack it. */
  private onServer<A>(call: () => Effect.Effect<A, ActorStoreError>): Effect.Effect<A, ActorStoreError> {
    const { passage, rules } = this
    const bound = this.guard(() => {
      const { server } = this
      if (rules.isFenced) return Effect.fail(new ActorStoreError({ detail: fenced }))
      return Effect.flatMap(
        call(),
        (result) =>
          server === undefined || (server.started === this.server?.started && !rules.isFenced)
            ? Effect.succeed(result)
            : Effect.fail(new ServerChanged())
      )
    })
    const guarded = Effect.suspend(() =>
      rules.isFenced && rules.obstacle === undefined
        ? Effect.andThen(Effect.andThen(passage.close, passage.await), bound)
        : bound
    )
    // before the first heartbeat, nothing else would notice a new server
    return this.rules.hasJoined ? guarded : Effect.tapError(guarded, () => Effect.ignore(this.observed([], [])))
  }

  /** A server that may be a new one is judged before it gets any write. */
  private coordinate(
    writes: ReadonlyArray<Write<Uint8Array>>,
    claims: ReadonlyArray<Claim>
  ): Effect.Effect<View<Uint8Array>, ActorStoreError> {
    // a host that had taken partitions on a copy would miss those epochs at the original, and seal it
    const guarded = this.guard(() => this.observed(writes, this.rules.isFenced ? [] : claims))
    const afterLook = () => Effect.andThen(this.observed([], []), guarded)
    return Effect.suspend(() =>
      this.hasFailed || this.rules.obstacle !== undefined ? afterLook() : Effect.catch(guarded, (error) => {
        this.hasFailed = true
        return error instanceof ServerChanged ? afterLook() : Effect.fail(error)
      })
    )
  }

  private observed(writes: ReadonlyArray<Write<Uint8Array>>, claims: ReadonlyArray<Claim>) {
    const call = this.rules.begin()
    return this.bare.coordinate(writes, claims).pipe(
      Effect.tap((view) => this.observe(view, call, writes.length > 0)),
      Effect.tap(() => this.rules.isFenced ? Effect.void : this.passage.open)
    )
  }

  private observe(view: View<Uint8Array>, call: number, hasWritten: boolean): Effect.Effect<void> {
    const { bare, rules, rules: { problem } } = this
    this.hasFailed = false
    const sight = this.sightOf(view)
    if (this.server !== undefined && this.server.number !== sight?.own.number) this.onPromotion.forEach((f) => f())
    const server = this.server = sight?.own
    if (!this.tasks.isStopped) bare.bindTo?.(server)
    const notes = rules.observe(sight, call)
    if (!rules.keepsApart) this.admission.openUnsafe()
    if (rules.problem !== problem) this.tasks.run(rules.logChange(this.tasks.subject, problem))
    if (server !== undefined && hasWritten) rules.onWrite(server)
    if (server === undefined || notes.length === 0) return Effect.void
    const writes = notes.map(([key, value]) => note(key, value))
    return Effect.ignore(Effect.map(bare.coordinate(writes, []), () => rules.onWrite(server, notes)))
  }

  private sightOf(view: View<Uint8Array>): Sight | undefined {
    const found = this.bare.timelineOf?.(view)
    const identity = identityIn(view)
    return found && {
      own: { ...found, store: `${found.store}/${identity}` },
      identity,
      addresses: () => hostsIn(view).flatMap(({ address, id }) => address ? [[nodeOf(id), address] as const] : []),
      notes: new Map(view.members.filter(([key]) => isNote(key)).map(([key, value]) => [key, numberOf(value)])),
      hosts: () => hostsIn(view).map(({ beat, id }) => [nodeOf(id), beat])
    }
  }
}
