import { Effect, type Layer, ManagedRuntime } from "effect"
import { onTestFinished } from "vitest"

export const patient = { lostAfter: "5 seconds", replicas: { timeout: "1 minute" } } as const

export const start = <A, E>(layer: Layer.Layer<A, E>) => {
  const node = ManagedRuntime.make(layer)
  onTestFinished(() => node.dispose())
  return node
}

export const once = <A, E, B, E2>(layer: Layer.Layer<A, E>, effect: Effect.Effect<B, E2, NoInfer<A>>) =>
  Effect.runPromise(Effect.provide(effect, layer))
