/** What an idle virtual actor gives up before it sleeps, and what it keeps. */
import { Effect, References, Schema } from "effect"
import { Actor, ActorNode, ActorRef, VirtualActor } from "synod"
import { TestCluster } from "synod/testing"
import { expect } from "vitest"
import { it } from "../simulated.js"

class Look extends Actor.Request("Look", { success: Schema.Unknown }) {}

it.sim(
  "an idle actor frees its fiber unless it has forked or acquired something, and sleeps only after its time",
  { seeds: 2 },
  Effect.gen(function*() {
    const ended = []
    const Probe = VirtualActor.make("Probe", {
      messages: [Look],
      *initial({ id }) {
        const child = Effect.onInterrupt(Effect.never, () => Effect.sync(() => ended.push("child")))
        if (id === "parent") yield* Effect.forkChild(child)
        if (id === "annotated") yield* Effect.annotateLogsScoped("team", "red")
        return 0
      },
      stopping: (_count, _reason, { id }) => Effect.sync(() => void ended.push(id)),
      sleepAfter: "10 minutes"
    }).on({
      *Look(count) {
        const seen = { count, fiber: yield* Effect.fiberId, annotations: yield* References.CurrentLogAnnotations }
        return Actor.reply(seen, count + 1)
      }
    })
    const { nodes: { a } } = yield* TestCluster.make(ActorNode.layer([Probe], { partitions: 1 }), { nodes: ["a"] })
    const ids = ["bare", "parent", "annotated"]
    const lookAtAll = a.run(
      Effect.forEach(ids, (id) => Effect.flatMap(VirtualActor.ref(Probe, id), ActorRef.ask(new Look())))
    )

    const before = yield* lookAtAll
    yield* Effect.sleep("31 seconds")
    const after = yield* lookAtAll
    expect(after.map(({ fiber }, i) => fiber === before[i].fiber)).toEqual([false, true, true])
    expect(after).toMatchObject(before.map(({ annotations }) => ({ count: 1, annotations })))

    yield* Effect.sleep("599 seconds")
    expect(ended).toEqual([])
    yield* Effect.sleep("20 seconds")
    expect(ended.toSorted()).toEqual([...ids, "child"].toSorted())
  }).pipe(Effect.scoped)
)
