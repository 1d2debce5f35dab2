/** The shop, as a program sees it that has only its OpenAPI document. */
import { expect, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer } from "effect"
import { transform } from "esbuild"
import { createServer } from "node:http"
import { createRequire } from "node:module"
import { generateSource } from "oazapfts"
import { ActorStore, DurableActors } from "synod/durable"
import { gateway } from "../../../examples/shop/access.js"
import { CustomerLive, OrderLive, Payments, ShowLive } from "../../../examples/shop/actors.js"
import { listening } from "../../durable/gateway/listening.js"
import { validated } from "../../durable/gateway/validated.js"

const clientOf = async (document: string) => {
  const { code } = await transform(await generateSource(JSON.parse(document)), { loader: "ts", format: "cjs" })
  const module = { exports: {} }
  new Function("module", "require", code)(module, createRequire(import.meta.url))
  return module.exports
}

const buy = async (baseUrl: string) => {
  // the server could close an idle connection while the generator computes
  const headers = { authorization: "Bearer ann", connection: "close" }
  const document = await (await fetch(`${baseUrl}/openapi.json`, { headers })).text()
  await validated(document)
  const client = await clientOf(document)
  Object.assign(client.defaults, { baseUrl, headers })
  const { data: { user } } = await client.synodGatewayUser()
  const [id, tickets] = [`${user}.1`, [{ show: "quorum", seat: 7 }]]
  const place = (idempotencyKey) => client.orderSendPlace(id, { tickets }, { idempotencyKey })
  expect([await place("a"), await place("a"), await place("b")])
    .toMatchObject([{ status: 200 }, { status: 200 }, { status: 422, data: { failure: { _tag: "Rejected" } } }])
  expect((await client.orderReadProgress(id)).data).toMatchObject({ tickets, cents: 5_900 })
  expect((await client.showReadSeatMap("paxos", { fields: `{"section":1}` })).data).toHaveLength(500)
  expect((await client.orderSendCancel("bob.1", {})).status).toBe(403)
}

it.live("a client from a public generator places an order", () =>
  Effect.gen(function*() {
    const server = createServer()
    yield* Layer.unwrap(Effect.map(gateway, (app) => listening(server, app))).pipe(
      Layer.provide(DurableActors.layer([ShowLive, OrderLive, CustomerLive], { lostAfter: "1 minute" })),
      Layer.provide([ActorStore.layerMemory, Layer.succeed(Payments, {})]),
      Layer.build,
      Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromUnknown({ WEBHOOK_SECRET: "secret" }))
    )
    yield* Effect.promise(() => buy(`http://127.0.0.1:${server.address().port}/actors`))
  }))
