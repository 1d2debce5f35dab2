// The folder of a runner of Effect Cluster, as 0.9.0 on Effect 3 has left it at a crash: evicted, finished and open requests,
// executions of `ClusterWorkflowEngine`, and the keys of `ActorEntity`. writeBridge.mjs shows how it came to each of them.
import { DurableDeferred } from "@effect/workflow"
import { Effect } from "effect"
import { deepStrictEqual, rejects } from "node:assert"
import { it } from "node:test"
import { accountOf, balanceOf, Go, Leg, shopOf, signal, start, Trip } from "./bridgeTypes.mjs"
import { list, reaches } from "./nodeChecks.mjs"
import { dataOf } from "./support.mjs"

const trips = {
  finished: "writer finished done",
  waiting: "writer waiting approved",
  open: "reader open done",
  sleeping: "writer sleeping awake",
  parent: "writer parent back",
  early: "reader early in time"
}

/** A repeated request gets its first reply, or a defect if that is gone. */
const hasReplies = async ({ run }) => {
  const [old, shop, ann, bob] = await run(
    Effect.all([...["old", "shop"].map(shopOf), ...["ann", "bob"].map(accountOf)])
  )
  await rejects(run(old.Order({ id: "evicted" })), /no longer has the reply/)
  await rejects(run(ann.Deposit({ id: "evicted", cents: 1 })), /no longer has the reply/)
  await rejects(run(Trip.execute({ id: "evicted" })), /no longer has the reply/)
  deepStrictEqual(await run(shop.Order({ id: "finished" })), "writer finished")
  deepStrictEqual(await run(Effect.flip(shop.Order({ id: "failed" }))), "sold out")
  deepStrictEqual(await run(shop.Order({ id: "open" })), "reader open")
  await run(list(shop.Lines({ id: "finished" })))
  deepStrictEqual(await run(ann.Deposit({ id: "finished", cents: 10 })), 11)
  deepStrictEqual(await run(bob.Deposit({ id: "unanswered", cents: 100 })), 100)
  // the entity takes its requests in order, so this one follows the stored one
  deepStrictEqual(await run(Effect.flatMap(accountOf("cid"), (cid) => cid.Tip({ id: "", cents: 0 }))), 1_000)
  deepStrictEqual(await run(Effect.all(["ann", "bob", "cid"].map(balanceOf))), [11, 100, 1_000])
  for (const [id, result] of Object.entries(trips)) deepStrictEqual(await run(Trip.execute({ id })), result)
}

it("bridge", async (test) => {
  const { path, recorded } = dataOf("b86f029", "bridge.json.br")
  const first = start(path("cluster"))
  test.after(first.stop)
  const begun = () => first.log.map(([text]) => text).toSorted()

  // only unfinished work runs again, and it does so by itself
  const open = ["book open", "note open", "order open", "remind due"]
  await first.run(Effect.void)
  await reaches(begun, open)
  deepStrictEqual(Object.fromEntries(first.log)["book open"], recorded.keys["book open"])

  await first.run(DurableDeferred.succeed(Go, { token: recorded.token, value: "approved" }))
  await first.run(signal(Leg, "child", "back"))
  await hasReplies(first)
  deepStrictEqual(begun(), ["book early", ...open])
  await first.stop()

  const second = start(path("cluster"))
  test.after(second.stop)
  await hasReplies(second)
  deepStrictEqual(second.log, [])
})
