/** Calls the payment provider. Replace this file with the SDK of yours. */
import { Config, Effect, Layer } from "effect"
import { Payments } from "./actors.ts"

const post = (url: string) => (job: object, key: string) =>
  Effect.tryPromise(async (signal) => {
    const headers = { "content-type": "application/json", "idempotency-key": key }
    const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(job), signal })
    if (!response.ok) throw new Error(`the provider answered ${response.status}: ${await response.text()}`)
  })

const providerAt = (url: string) => ({ charge: post(`${url}/charges`), refund: post(`${url}/refunds`) })
export const PaymentsLive = Layer.effect(Payments, Effect.map(Config.String("PROVIDER_URL"), providerAt))
