/** Two nodes in one process, and actors that can be observed from the other node. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import type { DeadLetter } from "synod/actor/DeadLetters"
import type { Reason } from "synod/actor/DeathWatch"
import * as NodeId from "synod/core/NodeId"
import * as Network from "synod/network/Network"
import { settle } from "./instances.js"

export const [a, b] = [NodeId.make("a"), NodeId.make("b")]
export type System = ActorSystem.ActorSystemService

export const memory = (options: Network.MemoryOptions = {}) =>
  Effect.map(Layer.build(Network.layerMemory(options)), (context) => Context.get(context, Network.Network))

/**
 * Starts a node of a network. It sends a heartbeat every second, and a node is lost 3 seconds after it is suspected.
 */
export const system = (
  network: Network.NetworkService,
  node: NodeId.NodeId,
  nodes: ReadonlyArray<NodeId.NodeId> = []
): Effect.Effect<System, never, Scope.Scope> =>
  Effect.map(
    Layer.build(
      ActorSystem.layer({ node, nodes, lostAfter: "3 seconds" }).pipe(
        Layer.provide(Layer.succeed(Network.Network, network)),
        Layer.orDie
      )
    ),
    (context) => Context.get(context, ActorSystem.ActorSystem)
  )

export const pair = (options: Network.MemoryOptions = {}) =>
  Effect.flatMap(memory(options), (network) => Effect.all([system(network, a), system(network, b)]))

export class Note extends Actor.Message("Note", { text: Schema.String }) {}
/** An actor that receives notes. */
export const diary = (notes: Array<string>) =>
  Actor.make("diary", { messages: [Note], initial: () => 0 }).on({
    Note: (n, { text }) => {
      notes.push(text)
      return n + 1
    }
  })
type Diary = ActorRef.ActorRef<Note>

export class Add extends Actor.Message("Add", { n: Schema.Int }) {}
export class Boom extends Actor.Message("Boom") {}
export class Total extends Actor.Request("Total", { success: Schema.Int }) {}
export class Refuse
  extends Actor.Request("Refuse", { payload: { why: Schema.String }, success: Schema.Int, failure: Schema.String })
{}
export class Break extends Actor.Request("Break", { success: Schema.Int }) {}
/** A node that is admitted answers it. */
export class Wait
  extends Actor.Request("Wait", { payload: { kind: Schema.Literals(["never", "yields"]) }, success: Schema.Int })
{}
export class Whisper extends Actor.Message("Whisper", { to: ActorRef.schema(diary([])), text: Schema.String }) {}
export class Who extends Actor.Request("Who", { success: ActorRef.schema(diary([])) }) {}
/** A class made by Schema itself, which is supported too. */
export class Scale extends Actor.Request("Scale", {
  payload: { by: Schema.Int },
  success: Schema.Date,
  failure: Schema.Never
}) {}

export interface CounterOptions {
  readonly diary?: Diary
  readonly interrupted?: () => void
}

/** An actor that counts, and that can answer in every possible way. */
export const counter = (options: CounterOptions = {}) =>
  Actor.make("counter", { messages: [Add, Boom, Total, Refuse, Break, Wait, Whisper, Who, Scale], initial: () => 0 })
    .on(
      (self) => ({
        Add: (total, { n }) => total + n,
        Boom: () => {
          throw new Error("boom")
        },
        Total: (total) => Actor.reply(total, total),
        Refuse: (_, { why }) => Effect.fail(why),
        Break: () => {
          throw new TypeError("broken")
        },
        Wait: (total, { kind }) => {
          const never = Effect.onInterrupt(Effect.never, () => Effect.sync(() => options.interrupted?.()))
          return kind === "never"
            ? Effect.as(never, Actor.reply(0, total))
            : Actor.interruptible(Effect.as(never, Actor.reply(0, total)))
        },
        Whisper: (total, { text, to }) => {
          ActorRef.unsafeTell(to, new Note({ text: `${text} from ${self.ref.address.path}` }))
          return total
        },
        Who: (total) => options.diary === undefined ? Effect.die("nobody") : Actor.reply(options.diary, total),
        Scale: (total, { by }) => Actor.reply(new Date(total * by), total * by)
      })
    )
export type Counter = ActorRef.ActorRef<Add | Boom | Total | Refuse | Break | Wait | Whisper | Who | Scale>

/** Returns the ref as another node receives it. */
export const sent = <M>(ref: ActorRef.ActorRef<M>, to: System): ActorRef.ActorRef<M> =>
  to.refAt(ref.address) as ActorRef.ActorRef<M> // it refers to the same actor

export const letters = (of: System): Effect.Effect<Array<DeadLetter>, never, Scope.Scope> =>
  Effect.gen(function*() {
    const heard: Array<DeadLetter> = []
    yield* Effect.forkScoped(Stream.runForEach(of.deadLetters, (letter) => Effect.sync(() => heard.push(letter))))
    yield* settle
    return heard
  })

export const reasonOf = (reason: Reason): string =>
  reason._tag === "Failed" ? `Failed ${String(Cause.squash(reason.cause))}` : reason._tag

/** Describes a result in the same way on every node. */
export const told = (exit: Exit.Exit<unknown, unknown>): string => {
  if (Exit.isSuccess(exit)) return `= ${String(exit.value)}`
  const error = Cause.squash(exit.cause)
  if (typeof error !== "object" || error === null || !("_tag" in error)) return `! ${String(error)}`
  return "reason" in error ? `! ${String(error._tag)} ${reasonOf(error.reason as Reason)}` : `! ${String(error._tag)}`
}
