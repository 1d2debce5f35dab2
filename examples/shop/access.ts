/** Who may do what. Everybody sees the seats, customers have their own orders, and only the provider reports payments. */
import { Config, Effect } from "effect"
import { ActorGateway } from "synod"
import { Customers, idOf, Orders, Shows } from "./shared.ts"

export const gateway = Effect.gen(function*() {
  const secret = yield* Config.String("WEBHOOK_SECRET")
  const provider = yield* Effect.promise(() => idOf(secret))
  return yield* ActorGateway.make([Shows, Orders, Customers], {
    // each token is a guest; check your own sessions here
    authenticate: ({ token }) => Effect.promise(async () => token ? { id: await idOf(token) } : undefined),
    authorize: ({ id, message, type, user }) => {
      if (type === Shows.name) return true
      if (type === Customers.name) return id === user.id
      if (message?._tag === "Paid" || message?._tag === "Declined") return user.id === provider
      return id.startsWith(`${user.id}.`)
    }
  })
})
