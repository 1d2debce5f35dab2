/** The role `read` gets no `Redacted` value from any route. */
import { Chunk, Effect, Layer, Redacted, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { Actor, DurableActor, Task } from "synod/durable"
import { IsMasked, storedJson } from "synod/durable/actors/internal/operations/values"
import { typeOf } from "synod/durable/actors/internal/schemas/ActorType"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import { expect, it } from "vitest"
import { served, tokens } from "./served.js"

const key = Schema.Redacted(Schema.String)
const secret = { key: Redacted.make("swordfish") }

class Save extends Actor.Message("Save", { key }) {}
class Work extends Actor.Message("Work", { key }) {}
class Crash extends Actor.Message("Crash", { key }) {}
class Card extends Schema.Class("Card")({ key }) {}
class Declined extends Schema.TaggedError()("Declined", { card: key }) {}

const User = DurableActor.make("User", {
  messages: [Save, Crash],
  jobs: [Work],
  state: Schema.Struct({ name: Schema.String, keys: Schema.Array(key) }),
  events: Schema.Chunk(Card),
  collections: { rows: DurableActor.map(Schema.Int, key) },
  indexes: { name: ({ name }) => name },
  initial: () => ({ name: "ann", keys: [] })
}).on((self) => ({
  Save: (state, message) => {
    self.publish(Chunk.of(new Card({ key: message.key })))
    self.collections.rows.set(1, message.key)
    self.run(new Work(secret))
    self.remind("later", { after: "1 hour" }, new Save(secret))
    return { ...state, keys: [message.key] }
  },
  Crash: (_, message) => Effect.die(message)
}), { Work: () => Effect.never })

const Pay = Workflow.make("Pay", { payload: { key }, error: Declined, idempotencyKey: () => "1" })

const PayLive = Pay.toLayer(() =>
  Effect.andThen(
    Activity.make({ name: "fetch", success: key, execute: Effect.succeed(secret.key) }),
    Activity.make({ name: "pay", error: Declined, execute: Effect.fail(new Declined({ card: secret.key })) })
  )
)

it("the role read gets no Redacted value, and the role write gets all", async () => {
  const Mail = Task.make("Mail", { payload: { key } })
  const { run, send } = await served({ tokens }, undefined, {}, [
    User,
    ActorWorkflows.engine(),
    Mail.on(() => Effect.void)
  ])
  await run(Effect.gen(function*() {
    const ann = yield* DurableActor.ref(User, "ann")
    yield* DurableActor.execute(ann, new Save(secret))
    yield* DurableActor.tell(ann, new Crash(secret))
    yield* Task.add(Mail, secret, { key: "k", after: "1 hour" })
    yield* Layer.build(PayLive)
    yield* Effect.flip(Pay.execute(secret))
  }))
  await expect.poll(async () => (await send("/api/dead-letters")).body.items, { timeout: 30_000 }).toHaveLength(1)

  const idOf = async (type) => encodeURIComponent((await send(`/api/list?type=${type}`)).body.items[0].id)
  const execution = `type=WorkflowExecution&id=${await idOf("WorkflowExecution")}`
  const paths = [
    "list?type=User",
    "find?type=User&index=name",
    "describe?type=User&id=ann",
    "rows?type=User&id=ann&collection=rows",
    "dead-letters",
    "due",
    `rows?type=Mail&id=${await idOf("Mail")}&collection=tasks`,
    "executions",
    "execution?workflow=Pay&executionId=1",
    `describe?${execution}`,
    `rows?${execution}&collection=history`
  ]
  const textOf = async (path, as) => {
    const { body, status } = await send(`/api/${path}`, undefined, { as })
    expect(status, path).toBe(200)
    return JSON.stringify(body)
  }
  for (const path of paths) expect(await textOf(path, "writer"), path).toContain("swordfish")
  for (const path of [...paths, "overview"]) expect(await textOf(path, "reader"), path).not.toContain("swordfish")

  const { body } = await send("/api/describe?type=User&id=ann", undefined, { as: "reader" })
  expect([JSON.parse(body.state), body.revision]).toEqual([{ name: "ann", keys: ["<redacted>"] }, ""])
  expect((await send("/api/executions?cause=sword", undefined, { as: "reader" })).status).toBe(403)
})

it("a value of an earlier release is masked if that release or this one redacts it", () => {
  const releaseOf = (field) =>
    typeOf(
      DurableActor.make("User", {
        messages: [],
        state: Schema.Int,
        events: Schema.Struct({ key: field }),
        initial: () => 0
      })
        .declared
    )
  const [plain, redacting] = [releaseOf(Schema.String), releaseOf(key)]
  const shown = (writer, event, reader) => {
    const formats = {
      manifestOf: () => Effect.succeed(writer.manifest),
      fetch: () => Effect.succeed({ manifest: writer.manifest })
    }
    const env = { formats, types: new Map(reader ? [["User", { type: reader }]] : []) }
    return Effect.runSync(
      Effect.provideService(storedJson(env, "event", writer.write("event", "", event)), IsMasked, true)
    )
  }
  const masked = `{"key":"<redacted>"}`
  expect([shown(redacting, secret, plain), shown(redacting, secret, undefined)]).toEqual([masked, masked])
  expect([masked, null]).toContain(shown(plain, { key: "swordfish" }, redacting))
})
