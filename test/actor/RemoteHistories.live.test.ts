/** Actors behave the same in one system and on several nodes, over every network. */
import { expect, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as References from "effect/References"
import * as Schedule from "effect/Schedule"
import * as FastCheck from "fast-check"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Supervision from "synod/actor/Supervision"
import { freePort, serviceOf, tcp } from "../network/support.js"
import { quick } from "../network/tcpSupport.js"
import { scaled } from "../scale.js"
import { settle } from "./instances.js"
import * as Support from "./remoteSupport.js"

const { ask, tell } = ActorRef
type Pair = readonly [here: Support.System, there: Support.System]

const commands = ["Add", "Boom", "Break", "Refuse", "Total", "Whisper", "Stop"] as const
type Script = ReadonlyArray<typeof commands[number]>

/** The observations of users on node `there`, and the number of dead letters on node `here`. */
const history = (script: Script, [here, there]: Pair) =>
  Effect.gen(function*() {
    const { deadLetters } = yield* here.stats
    const seen: Array<string> = []
    const notes: Array<string> = []
    const mine = yield* there.spawn(Support.diary(notes))
    const supervision = Supervision.restart({ intensity: 2, period: "1 hour" })
    const far = Support.sent(yield* here.spawn(Support.counter(), { supervision }), there)
    const end = yield* Effect.forkChild(there.await(far), { startImmediately: true })
    // a late watcher on another node does not learn why an actor terminated
    const asked = (request: Support.Total | Support.Refuse | Support.Break) =>
      Effect.gen(function*() {
        const exit = yield* Effect.exit(ask(far, request))
        seen.push(Support.told(exit).replace(/(ActorTerminated).*/, "$1"))
      })
    yield* asked(new Support.Total())
    for (const [n, command] of script.entries()) {
      if (command === "Add") yield* tell(far, new Support.Add({ n }))
      else if (command === "Boom") yield* tell(far, new Support.Boom())
      else if (command === "Whisper") yield* tell(far, new Support.Whisper({ to: mine, text: String(n) }))
      else if (command === "Refuse") yield* asked(new Support.Refuse({ why: String(n) }))
      else if (command === "Break") yield* asked(new Support.Break())
      else yield* asked(new Support.Total())
      if (command === "Stop") yield* there.stop(far)
    }
    yield* asked(new Support.Total())
    yield* there.stop(far)
    seen.push(Support.reasonOf((yield* Fiber.join(end)).reason))
    yield* settle
    yield* there.stop(mine)
    return { seen, notes: notes.map((note) => note.split(" ")[0]), lost: (yield* here.stats).deadLetters - deadLetters }
  })

it.live("law 52: a scenario has the same history in one system, over memory, with every message encoded, and over TCP", () =>
  Effect.gen(function*() {
    const local = Context.get(yield* Layer.build(ActorSystem.layerLocal()), ActorSystem.ActorSystem)
    const ports = { a: yield* freePort, b: yield* freePort }
    const sockets = [
      yield* serviceOf(tcp(Support.a, ports, quick)),
      yield* serviceOf(tcp(Support.b, ports, quick))
    ] as const
    for (const network of sockets) {
      yield* Effect.repeat(network.stats, { until: (stats) => stats.connections === 2, schedule: Schedule.spaced(1) })
    }
    const pairs: ReadonlyArray<Pair> = [
      yield* Support.pair(),
      yield* Support.pair({ serialise: true }),
      [yield* Support.system(sockets[0], Support.a), yield* Support.system(sockets[1], Support.b)]
    ]
    const run = Effect.runPromiseWith(yield* Effect.context())
    const scripts = FastCheck.array(FastCheck.constantFrom(...commands), { maxLength: 12 })
    yield* Effect.promise(() =>
      FastCheck.assert(
        FastCheck.asyncProperty(scripts, async (script) => {
          const expected = await run(history(script, [local, local]))
          for (const pair of pairs) expect(await run(history(script, pair))).toEqual(expected)
        }),
        { numRuns: scaled(6, 40) }
      )
    )
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))
