import type * as PubSub from "effect/PubSub"

/** Publishes from plain code. */
export const publish = <A>(topic: PubSub.PubSub<A>, value: A): boolean => topic.unsafeOffer(value)
