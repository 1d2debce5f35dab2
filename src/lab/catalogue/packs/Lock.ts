/**
 * The requirements of locks, as a property pack: at most one client is inside, and a waiting client gets in.
 *
 * Source: Dijkstra, CACM 8(9), 1965; fencing tokens after Gray and Cheriton's leases, SOSP 1989.
 *
 * @since 0.1.0
 */
import type { Claims, Pack } from "../../model/Pack.js"

/**
 * What the pack observes of a lock. If a member is absent, the lock does not guarantee the property, and the pack does
 * not claim it.
 *
 * @since 0.1.0
 * @category models
 */
export interface Observation<S> {
  readonly clients: ReadonlyArray<string>
  readonly isWaiting: (state: S, client: string) => boolean
  /** Whether the client believes that it holds the lock. */
  readonly isHolding: (state: S, client: string) => boolean
  /** Whether the client is up. A client that is down forever need not get in. By default all are up. */
  readonly isUp?: ((state: S, client: string) => boolean) | undefined
  /** The client that holds the lock, as the lock sees it. */
  readonly holder?: ((state: S) => string | undefined) | undefined
  /** How often the client has entered without leaving. A re-entrant lock lets its holder in again. */
  readonly depth?: ((state: S, client: string) => number) | undefined
  /** The waiting clients, as the lock sees them, the longest waiting one first. */
  readonly queue?: ((state: S) => ReadonlyArray<string>) | undefined
  /** The tokens that were granted, in order. */
  readonly tokens?: ((state: S) => ReadonlyArray<number>) | undefined
  /** Whether the client has waited too long and given up. */
  readonly hasGivenUp?: ((state: S, client: string) => boolean) | undefined
}

/**
 * The name of the pack, and its statements by name.
 *
 * @since 0.1.0
 * @category packs
 */
export const pack = {
  name: "lock",
  statements: {
    exclusion: { kind: "safety", says: "at most one client holds the lock" },
    "balanced re-entrancy": {
      kind: "safety",
      says: "a client holds the lock until it has released it as often as it acquired it"
    },
    "release by the holder": { kind: "safety", says: "a client that holds the lock and is up does not lose it" },
    "first come, first served": {
      kind: "safety",
      says: "a client that gets the lock has waited longest, or no other client waits"
    },
    "tokens grow": { kind: "safety", says: "each fencing token is larger than those before it" },
    "giving up leaves the queue": { kind: "safety", says: "a client that has given up does not wait in the queue" },
    "no deadlock": { kind: "liveness", says: "if clients wait and no client holds the lock, one of them gets it" },
    "no starvation": { kind: "liveness", says: "a waiting client eventually gets the lock or gives up" },
    "entry possible": { kind: "witness", says: "for each client, there is a run in which it gets the lock" }
  },
  theorems: []
} satisfies Pack

/**
 * Returns the claims of the pack for an observation, as far as the observation supports them.
 *
 * @since 0.1.0
 * @category claims
 */
export const claims = <S>(of: Observation<S>): Claims<S> => {
  const { clients, depth, hasGivenUp, holder, isHolding, isUp = () => true, isWaiting, queue, tokens } = of
  const inside = (state: S): ReadonlyArray<string> => clients.filter((client) => isHolding(state, client))
  const waits = (state: S, client: string): boolean => isUp(state, client) && isWaiting(state, client)
  return [
    { name: "exclusion", kind: "always", holds: (state) => inside(state).length <= 1 },
    ...(depth === undefined ? [] : [{
      name: "balanced re-entrancy",
      kind: "always",
      holds: (state) => clients.every((client) => depth(state, client) > 0 === isHolding(state, client))
    }] satisfies Claims<S>),
    ...(holder === undefined ? [] : [{
      name: "release by the holder",
      kind: "alwaysStep",
      holds: ({ after, before }) => {
        const held = holder(before)
        return held === undefined || holder(after) === held || !isHolding(after, held) || !isUp(after, held)
      }
    }] satisfies Claims<S>),
    ...(queue === undefined ? [] : [{
      name: "first come, first served",
      kind: "alwaysStep",
      holds: ({ after, before }) => {
        const [first] = queue(before)
        return first === undefined ||
          clients.every((client) => client === first || isHolding(before, client) || !isHolding(after, client))
      }
    }] satisfies Claims<S>),
    ...(tokens === undefined ? [] : [{
      name: "tokens grow",
      kind: "always",
      holds: (state) => tokens(state).every((token, i, all) => i === 0 || all[i - 1]! < token)
    }] satisfies Claims<S>),
    ...(queue === undefined || hasGivenUp === undefined ? [] : [{
      name: "giving up leaves the queue",
      kind: "always",
      holds: (state) => queue(state).every((client) => !hasGivenUp(state, client))
    }] satisfies Claims<S>),
    {
      name: "no deadlock",
      kind: "leadsTo",
      from: (state) => clients.some((client) => waits(state, client)),
      to: (state) => inside(state).length > 0 || !clients.some((client) => waits(state, client))
    },
    ...clients.map((client) =>
      ({
        name: "no starvation",
        kind: "leadsTo",
        from: (state: S) => waits(state, client),
        to: (state: S) => !waits(state, client)
      }) as const
    ),
    ...clients.map((client) =>
      ({ name: "entry possible", kind: "sometimes", holds: (state: S) => isHolding(state, client) }) as const
    )
  ]
}
