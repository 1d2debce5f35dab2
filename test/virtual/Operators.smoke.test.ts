/** What an operator sees of virtual actors, and an actor on a thread that sends to one. */
import { Effect, Schema } from "effect"
import { Actor, ActorRef, VirtualActor } from "synod"
import { overviewLines } from "synod/cli/internal/actors/views"
import { expect, it } from "vitest"
import { onThread } from "../actor/threadSupport.js"
import { host, served, tokens } from "../durable/actors/operations/served.js"
import { makeWorld, Note, Where } from "./world.js"

it("status and the metrics count the activations of each type", async () => {
  const world = makeWorld()
  const { run, send } = await served({ tokens }, undefined, {}, [world.Player])
  await send("/metrics")
  await run(world.whereAll(["ann", "bob"]))

  const { body: overview } = await send("/api/overview")
  expect(overviewLines(overview, [], null).join("\n")).toMatch(/Virtual actors\n.*\n +Player +\S+ +2 +0/)
  const { body: metrics } = await send("/metrics")
  expect(metrics).toMatch(/^synod_virtual_actors\{.*type="Player"\} 2$/m)
  expect(metrics).toMatch(/^synod_actor_messages_total\{.*type="Player".*\} 2$/m)
})

it("a command for one actor says that a virtual one has no stored data", async () => {
  const { send } = await served({ tokens }, undefined, {}, [makeWorld().Player])
  for (const path of ["/api/describe?type=Player&id=ann", "/api/list?type=Player"]) {
    expect((await send(path)).body.message, path).toContain("Player is a virtual actor")
  }
})

it("an actor on a thread tells and asks a virtual ref", async () => {
  class Visit extends Actor.Request("Visit", { payload: { player: ActorRef.schema() }, success: Schema.String }) {}
  const Guest = Actor.make("Guest", { messages: [Visit], initial: () => 0 }).on({
    *Visit(state, { player }) {
      yield* ActorRef.tell(player, new Note({ from: "thread", number: 0 }))
      return Actor.reply(yield* Effect.orDie(ActorRef.ask(player, new Where())), state)
    }
  })
  const world = makeWorld()
  const { run } = await host(undefined, {}, [world.Player])
  const answer = await run(Effect.gen(function*() {
    const { ref } = yield* onThread(Guest)
    return yield* ActorRef.ask(ref, new Visit({ player: yield* VirtualActor.ref(world.Player, "ann") }))
  }))
  expect([answer, world.notes.get("thread ann")]).toEqual([await run(world.where("ann")), [0]])
})
