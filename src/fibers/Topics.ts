import * as PubSub from "effect/PubSub"
import { microtasks } from "./resumption.js"

/** `publishUnsafe` runs the subscribers on the stack of its caller. */
export const publish = <A>(topic: PubSub.PubSub<A>, value: A): boolean => {
  microtasks.scheduleTask(() => PubSub.publishUnsafe(topic, value), 0)
  return true
}
