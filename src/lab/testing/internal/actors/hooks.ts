/**
 * Reports what plain actors and protocols do to the observer of the present run. It replaces methods of the actor runtime while a run
 * with a trace lasts, so that other runs and production pay nothing. No hook adds an operation to a fiber.
 */
import type * as Cause from "effect/Cause"
import * as Exit from "effect/Exit"
import type { Cell } from "../../../../actor/internal/Cell.js"
import type { Ask } from "../../../../actor/internal/Envelope.js"
import type { Table } from "../../../../actor/internal/Handlers.js"
import { Arrivals } from "../../../../actor/internal/remote/Arrivals.js"
import type { Frame, Payload } from "../../../../actor/internal/remote/frames.js"
import type { Link } from "../../../../actor/internal/remote/Link.js"
import type { Written } from "../../../../actor/internal/remote/messageCodec.js"
import { Obstacle } from "../../../../actor/internal/remote/Obstacle.js"
import { RemoteRef } from "../../../../actor/internal/remote/RemoteRef.js"
import { SystemImpl } from "../../../../actor/internal/SystemImpl.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import type { Vocabulary } from "../../../../core/Protocol.js"
import { Incarnation, type Question, Shared } from "../../../../node/internal/Incarnation.js"
import { Gate } from "../../../../virtual/internal/Gate.js"
import { VirtualRef } from "../../../../virtual/internal/VirtualRef.js"
import * as Globals from "../Globals.js"
import type { Observer } from "./Observer.js"
import type { Receiver } from "./words.js"

const observers = new WeakMap<Globals.World, Observer>()

const current = (): Observer | undefined => {
  const world = Globals.current()
  return world && observers.get(world)
}

/** Reports the actors of a run to `observer`, until the returned function is called. */
export const observe = (world: Globals.World, observer: Observer): () => void => {
  observers.set(world, observer)
  return install()
}

type Method<This, Args extends Array<unknown>, A = unknown> = (this: This, ...args: Args) => A

/** Calls `hook` before a method. */
const before = <This, Args extends Array<unknown>>(
  target: object,
  name: string,
  hook: (observer: Observer, self: This, ...args: Args) => void
): () => void =>
  Globals.replace<Method<This, Args>>(target, name, (real) =>
    function(...args) {
      const observer = current()
      if (observer !== undefined) hook(observer, this, ...args)
      return real.apply(this, args)
    })

/** Calls `hook` with the result of a method. */
const after = <This, Args extends Array<unknown>, A>(
  target: object,
  name: string,
  hook: (observer: Observer, self: This, result: A, ...args: Args) => void
): () => void =>
  Globals.replace<Method<This, Args, A>>(target, name, (real) =>
    function(...args) {
      const result = real.apply(this, args)
      const observer = current()
      if (observer !== undefined) hook(observer, this, result, ...args)
      return result
    })

const install = Globals.shared(() => {
  const system = SystemImpl.prototype
  return [
    after(system, "makeCell", (observer, _: SystemImpl, cell: Cell) => {
      if (observer.onSpawn(cell)) watchCell(cell)
    }),
    Globals.replace<SystemImpl["tableOf"]>(system, "tableOf", (real) =>
      function(this: SystemImpl, cell) {
        const table = real.call(this, cell)
        return current()?.knows(cell) === true ? watchedTable(cell, table) : table
      }),
    Globals.replace<SystemImpl["begin"]>(system, "begin", (real) =>
      function(this: SystemImpl, cell) {
        const observer = current()
        return observer === undefined ? real.call(this, cell) : observer.start(cell, () => real.call(this, cell))
      }),
    before(system, "deadLetter", (observer, self: SystemImpl, ...letter: Parameters<SystemImpl["deadLetter"]>) => {
      const [to, message, reason] = letter
      observer.onDeadLetter(self, to, message, reason)
    }),
    before(system, "ended", (observer, _: SystemImpl, cell: Cell) => observer.onTerminated(cell)),
    ...watchSends(RemoteRef.prototype),
    before(Arrivals.prototype, "refuse", (observer, _: Arrivals, frame: Frame | Payload) => observer.onRefusal(frame)),
    after(Arrivals.prototype, "decode", onDecoded),
    ...watchProtocols(),
    ...watchGates()
  ]
})

const watchGates = (): ReadonlyArray<() => void> => [
  before(Gate.prototype, "add", (observer, _: Gate, to: VirtualRef, entry: Tagged) => observer.onHold(to, entry)),
  Globals.replace<Method<VirtualRef, [Receiver | Obstacle, Tagged]>>(
    VirtualRef.prototype,
    "deliver",
    (real) =>
      function(to, entry) {
        const observer = current()
        const send = to instanceof Obstacle ? undefined : observer?.onDelivery(this, to, entry)
        real.call(this, to, entry)
        if (send !== undefined) send.isOffered = false
      }
  )
]

const watchProtocols = (): ReadonlyArray<() => void> => [
  Globals.replace<Shared<Vocabulary>["protocol"]>(
    Shared.prototype,
    "protocol",
    (real) =>
      function(this: Shared<Vocabulary>) {
        return current()?.protocols.watch(this.options) ?? real.call(this)
      }
  ),
  before(
    Shared.prototype,
    "register",
    ({ protocols }, { options }: Shared<Vocabulary>, question: Question<Vocabulary>) => {
      protocols.onQuestion(options, question)
    }
  ),
  before(Incarnation.prototype, "ask", ({ protocols }, _, question: Question<Vocabulary>) => protocols.onAsk(question)),
  before(Shared.prototype, "answer", ({ protocols }, _, question: Question<Vocabulary>, reply: unknown) => {
    protocols.onAnswer(question, reply)
  })
]

const onDecoded = (
  observer: Observer,
  { link }: { readonly link: Link },
  message: object,
  ...[cell, _class, written, _origin, start]: [Cell, unknown, Written, unknown, number]
): void => observer.onDecoded(link, cell, written, start, message)

const watchSends = (target: object): ReadonlyArray<() => void> => [
  before(target, "tell", (observer, to: Receiver, message: Tagged) => observer.onTell(to, message)),
  before(target, "ask", (observer, to: Receiver, ask: Ask) => observer.onAsk(to, ask)),
  Globals.replace<Method<Receiver, [Tagged]>>(target, "offer", (real) =>
    function(message) {
      const send = current()?.onOffer(this, message)
      const wait = real.call(this, message)
      if (send !== undefined && (wait === undefined || this instanceof RemoteRef)) send.isOffered = false
      return wait
    })
]

/** It changes the cell and not its class, whose methods a systematic search replaces for longer than one run. */
const watchCell = (cell: Cell): void => {
  watchSends(cell)
  Globals.replace<Method<Cell, [Tagged]>>(cell, "handle", (real) => (entry) => {
    const observer = current()
    if (observer === undefined) return real.call(cell, entry)
    return observer.handle(cell, entry, () => real.call(cell, entry))
  })
  Globals.replace<Cell["settle"]>(cell, "settle", (real) => (value) => {
    const observer = current()
    if (observer === undefined) real.call(cell, value)
    else observer.settle(cell, value, () => real.call(cell, value))
  })
  before(cell, "resumesAfter", (observer, _: Cell, cause: Cause.Cause<unknown>) => observer.onFailure(cell, cause))
  before(cell, "onExit", (observer, _: Cell, exit: Exit.Exit<unknown, unknown>) => {
    if (Exit.isFailure(exit)) observer.onFailure(cell, exit.cause)
  })
}

/** Other actors may share `table`, so it stays as it is. */
const watchedTable = (cell: Cell, table: Table): Table => {
  const find: Table["find"] = (tag) => {
    const handler = table.find(tag)
    return handler && ((state, message) => {
      current()?.onHandler(cell, message as Tagged) // a handler is found by the tag of its message
      return handler(state, message)
    })
  }
  return { find } as Table // cells call nothing else
}
