/** A node with its API on a real socket. */
import { Effect, Exit, Layer, Logger, ManagedRuntime, Schema, Scope } from "effect"
import { Actor, ActorAdmin, ActorStore, DurableActor, DurableActors } from "synod/durable"
import { onTestFinished } from "vitest"

export class Deposit extends Actor.Request("Deposit", {
  payload: { amount: Schema.Number },
  success: Schema.Number,
  failure: Schema.String
}) {}
class Hang extends Actor.Message("Hang", {}) {}
class Stall extends Actor.Message("Stall", { id: Schema.String }) {}

export const Account = DurableActor.make("Account", {
  messages: [Deposit, Hang, Stall],
  state: Schema.Struct({ balance: Schema.Number }),
  initial: () => ({ balance: 0 }),
  indexes: { balance: ({ balance }) => balance }
}).on((self) => ({
  Deposit: ({ balance }, { amount }) =>
    amount < 0 ? Effect.fail("negative") : Actor.reply(balance + amount, { balance: balance + amount }),
  Hang: () => Effect.never,
  Stall: (state, { id }) => (self.send(Account, id, new Hang()), state)
}))

export const secretOf = (name) => `${name}-0123456789abcdef`

export const grants = {
  scraper: [],
  tenant: [{ role: "admin", prefix: "Account" }],
  reader: [{ role: "read" }],
  writer: [{ role: "write" }],
  admin: [{ role: "admin" }]
}

export const tokens = JSON.stringify(
  Object.entries(grants).map(([name, grants]) => ({ name, token: secretOf(name), grants }))
)

/** It stops with the test. `wrap` changes its store. `run` keeps the resources of an effect until then. */
export const host = async (wrap = (store) => store, options = {}, types = [Account]) => {
  const log = []
  const logger = Logger.layer([Logger.make(({ message }) => void log.push([message].flat().join(" ")))])
  const store = Layer.provide(
    Layer.effect(ActorStore.ActorStore, Effect.map(ActorStore.ActorStore, wrap)),
    ActorStore.layerMemoryWith({ partitions: 4 })
  )
  const runtime = ManagedRuntime.make(
    DurableActors.layer(types, options).pipe(Layer.provideMerge(store), Layer.provideMerge(logger))
  )
  const scope = Effect.runSync(Scope.make())
  let closing
  const close = () => closing ??= runtime.runPromise(Scope.close(scope, Exit.void))
  const stop = () => close().then(() => runtime.dispose())
  onTestFinished(stop)
  await runtime.runPromise(DurableActors.ready)
  return { log, close, stop, run: (effect) => runtime.runPromise(Effect.provideService(effect, Scope.Scope, scope)) }
}

/** A request with a body is a POST. */
export const clientOf = (url) => async (path, body?, { as = "admin", ...init } = {}) => {
  const response = await fetch(url + path, {
    method: body === undefined ? "GET" : "POST",
    headers: { authorization: `Bearer ${secretOf(as)}` },
    body: body?.constructor === Object ? JSON.stringify(body) : body,
    ...init
  })
  const { headers, status } = response
  return {
    status,
    headers,
    body: await (headers.get("content-type")?.includes("json") ? response.json() : response.text())
  }
}

export const served = async (options = { tokens }, ...ofHost) => {
  const node = await host(...ofHost)
  const server = await node.run(ActorAdmin.serve({ http: "127.0.0.1:0", ...options }))
  return { ...node, ...server, send: clientOf(server.url) }
}
