/**
 * Random programs of nested locks, whose bodies fork fibers. Each node has a log of its own.
 *
 * Laws: two bodies are inside together only with the same token, or as readers. A body that enters its lock again gets
 * the same token. Each program ends, so each deadlock is found. Afterwards its locks are free.
 */
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import type * as Scope from "effect/Scope"
import * as Raft from "../../../../src/services/consensus/Raft.js"
import { DistributedLock } from "../../../../src/services/lock/DistributedLock.js"
import type { Draws } from "../../Draws.js"
import type { Run } from "../../Workload.js"
import { together } from "../callers.js"
import { group } from "./group.js"

const [again, deadlock, outlives] = [
  "reentry: a body enters again",
  "reentry: a deadlock",
  "reentry: a fiber outlives its body"
]

export const reentry = group("lock reentry", [again, deadlock, outlives], (run) => {
  const { options: { restarts }, tempo } = run.configuration
  const options = { restarts, electionTimeout: tempo, heartbeatInterval: Math.floor(tempo / 3) }
  let programs = 0
  return {
    layer: (node) =>
      Layer.provide(
        DistributedLock.layer({ lease: "1 hour" }),
        Raft.layer({ ...options, cluster: node, node, nodes: [node] })
      ),
    operation: (draws) => Effect.suspend(() => new Program(run, draws, ++programs).perform)
  }
})

interface Body {
  readonly name: string
  readonly mode: "exclusive" | "shared"
  readonly token: bigint
}

class Program {
  private readonly names: ReadonlyArray<string>
  private readonly inside = new Set<Body>()
  private readonly stragglers: Array<Effect.Effect<void>> = []

  constructor(private readonly run: Run, private readonly draws: Draws, private readonly number: number) {
    this.names = [`p${number}`, `q${number}`]
  }

  readonly perform = Effect.scoped(Effect.gen({ self: this }, function*() {
    yield* together(["a", "b"].map((owner) => this.lock(`${this.number}${owner}`, [], 3)))
    for (const end of this.stragglers) yield* end
    yield* (yield* DistributedLock).acquireAll(this.names)
  }))

  private enter(body: Body, around: ReadonlyArray<Body>): void {
    const { count, violation } = this.run
    for (const other of this.inside) {
      if (other.name !== body.name) continue
      const detail = `${body.name} has the tokens ${other.token} and ${body.token}`
      if (other.token === body.token) count(again)
      else if (around.includes(other)) violation("a reentry keeps the token", detail)
      else if (other.mode === "exclusive" || body.mode === "exclusive") violation("one holder", detail)
    }
    this.inside.add(body)
  }

  /** `path` names the request in the story. */
  private lock(
    path: string,
    around: ReadonlyArray<Body>,
    depth: number
  ): Effect.Effect<void, never, DistributedLock | Scope.Scope> {
    const { draws, run: { allows, configuration: { tempo }, count, tell } } = this
    return Effect.gen({ self: this }, function*() {
      yield* Effect.sleep(draws.size(1, tempo / 2))
      if (depth === 0) return
      const [name, mode] = [
        draws.pick(this.names),
        allows("shared locks") && draws.chance(0.3) ? "shared" : "exclusive"
      ] as const
      const timeout = draws.chance(0.2) ? draws.size(1, tempo) : undefined
      tell(`${path} asks for ${name}, ${mode}, within ${timeout}`)
      yield* (yield* DistributedLock).withLock(name, { mode, timeout })(({ token }) => {
        const body = { name, mode, token }
        return Effect.acquireUseRelease(
          Effect.sync(() => (tell(`${path} enters ${name}`), this.enter(body, around))),
          () => this.work(path, [...around, body], draws.between(depth === 3 ? 1 : 0, depth - 1)),
          () => Effect.sync(() => (tell(`${path} leaves ${name}`), this.inside.delete(body)))
        )
      }).pipe(
        Effect.catch(({ _tag }) =>
          Effect.sync(() => (tell(`${path} fails: ${_tag}`), _tag === "LockDeadlock" && count(deadlock)))
        )
      )
      if (draws.chance(0.25)) yield* this.lock(`${path}+`, around, 1)
    })
  }

  private work(path: string, around: ReadonlyArray<Body>, depth: number) {
    const inner = (step: string) => this.lock(`${path}/${step}`, around, depth)
    const way = depth === 0 ? "call" : this.draws.pick(["call", "forks", "straggler"])
    if (way !== "straggler") return way === "call" ? inner(way) : together([inner("fork1"), inner("fork2")])
    this.run.count(outlives)
    return Effect.flatMap(
      Effect.forkScoped(inner(way)),
      (fiber) => (this.stragglers.push(Fiber.join(fiber)), this.lock(path, around, 0))
    )
  }
}
