/** The advice that nodes give to their operator. */
import { Effect, Layer, Logger } from "effect"
import { ClusterNode } from "synod/cluster"

/** Records what a node logs, and each problem that its health has for a moment. */
export const overheard = <A, E>(node: Layer.Layer<A | ClusterNode.ClusterNode, E>, said: Set<string>) => {
  const look = Effect.map(ClusterNode.health, ({ problems }) => problems.forEach((problem) => said.add(problem)))
  const looking = Layer.effectDiscard(Effect.forkScoped(Effect.forever(Effect.delay(look, 100))))
  const logger = Logger.layer([Logger.make(({ message }) => void said.add(String(message)))])
  return Layer.provide(Layer.provideMerge(looking, node), logger)
}

export const ofLosses = (said: Set<string>) =>
  [...said].filter((text) => /SYNOD_ACCEPT_DISK|accept the loss/.test(text))
