/**
 * React hooks for the client that `ActorClient.connect` returns. No other module imports React.
 *
 * @since 0.8.0
 */
import { useEffect, useSyncExternalStore } from "react"
import type { Exposed } from "../../actor/declare/internal/exposed.js"
import type { Tagged } from "../../actor/declare/internal/messages.js"
import type { SharedPresence } from "./internal/client/presence.js"
import type { PresenceSnapshot, PromiseClient, ViewSnapshot } from "./internal/client/types.js"

/** What a server renders, and so what a page must hydrate, even if its store already has a value. */
const noView = {}
const nobody = { entries: [] }

/**
 * Watches a view while the component is mounted. Requests are compared by their encoded content.
 *
 * @since 0.8.0
 * @category hooks
 */
export const useView = <View extends Tagged, Q extends View>(
  client: PromiseClient,
  type: Exposed<Tagged, View>,
  id: string,
  request: Q
): ViewSnapshot<Q> => {
  const store = client.watch(type, id, request)
  return useSyncExternalStore(store.subscribe, store.getSnapshot, () => noView)
}

/**
 * Shows who is at an actor. With a `value`, the page is listed while the component is mounted. Values are compared by
 * their encoded content. The components of a page share one entry, which has the latest of their values.
 *
 * @since 0.8.0
 * @category hooks
 */
export const usePresence = <A>(
  client: PromiseClient,
  type: Exposed & { readonly _Presence: A },
  id: string,
  value?: NoInfer<A>
): PresenceSnapshot<A> => {
  const store = client.presence(type, id) as SharedPresence<A> // `connect` makes no other kind
  const snapshot = useSyncExternalStore(store.subscribe, store.getSnapshot, () => nobody)
  const content = value === undefined ? undefined : contentOf(type, value)
  useEffect(() => value === undefined ? undefined : store.hold(value), [store, content])
  return snapshot
}

/** A wrong value must not fail the render, because the store reports it. */
const contentOf = ({ presence }: Exposed, value: unknown): string => {
  try {
    return presence?.encode(value) ?? ""
  } catch (error) {
    return String(error)
  }
}
