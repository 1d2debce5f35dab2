/**
 * The implementation of routers. A router forwards each message synchronously to a routee. Its own cell keeps its place
 * in the actor tree, and its mailbox remains empty.
 */
import * as Effect from "effect/Effect"
import { escape } from "../../core/Names.js"
import { hashLabel, make, mix } from "../../core/Prng.js"
import * as ObservedLog from "../../fibers/ObservedLog.js"
import type { Cell, Extras } from "./Cell.js"
import { Ask } from "./Envelope.js"
import { fork } from "./fiber.js"
import { deadLetter, endAsk } from "./MailboxSlowPath.js"
import { RemoteRef } from "./remote/RemoteRef.js"
import type { ActorRef, Definition, Tagged, Verdict } from "./types.js"

/**
 * How a router chooses the routee of a message.
 *
 * - `round-robin`: each routee in turn.
 * - `random`: a random routee. Effect's `Random` provides the seed.
 * - `broadcast`: all routees.
 * - `hash`: the routee that belongs to the key of the message, as long as this routee exists. When one of n routees leaves or joins, 1/n of the keys move.
 *
 * @since 0.1.0
 * @category models
 */
export type Strategy<M> = "round-robin" | "random" | "broadcast" | { readonly hash: (message: M) => string }

/** The routees of a pool, or a function that returns the present ones of a group. */
export type Members = ReadonlyArray<ActorRef<never>> | (() => ReadonlyArray<ActorRef<never>>)

type Entrance = Pick<Cell, "ask" | "offer" | "tell"> & Pick<Extras, "route">
type Routees = () => ReadonlyArray<Cell>
/** Returns the routee for a message among those that satisfy `isFit`, or undefined if no routee does. */
type Choose = (message: Tagged, isFit: (routee: Cell) => boolean) => Cell | undefined

/**
 * Replaces the methods by which a cell receives messages. `messages` decode those from other nodes for `hash`, and for
 * routees without a class of their own.
 */
export const openRoute = (
  ref: ActorRef<never>,
  messages: Definition["messages"],
  strategy: Strategy<never>,
  refs: Members,
  seed: number
): void => {
  const router = ref as unknown as Cell // the cell is the ref (see ActorRef.ts)
  // the same holds for each routee
  const routees = (typeof refs === "function" ? refs : () => refs) as unknown as Routees
  const { route, ...entrance } = strategy === "broadcast"
    ? toAll(router, routees)
    : toOne(router, choiceOf(router, strategy, routees, seed, typeof refs !== "function"))
  router.more.route = route
  router.more.isRoutedByHash = typeof strategy === "object"
  Object.assign(router, entrance, { definition: { ...router.definition, messages } })
}

const choiceOf = (
  router: Cell,
  strategy: Exclude<Strategy<never>, "broadcast">,
  routees: Routees,
  seed: number,
  isFixed: boolean
): Choose => {
  if (strategy === "round-robin") return inTurn(routees)
  if (strategy === "random") return atRandom(routees, seed)
  const choose = isFixed && routees().length > maxWeighed ? byIndex(routees()) : byWeight(routees)
  const hash = strategy.hash as (message: Tagged) => string // it accepts the messages of the routees
  let isReported = false
  return (message, isFit) => {
    let key: number
    try {
      key = hashLabel(hash(message))
    } catch (error) {
      const warning = `hash of the router ${router.path} throws for ${message._tag}. Such messages are dead letters`
      if (!isReported) fork(router.inherited, ObservedLog.warning(warning, error))
      isReported = true
      return undefined // a dead letter, because the sender is not responsible for the error
    }
    return choose(key, isFit)
  }
}

/**
 * Returns whether a routee accepts messages. A ref to another node does not know; there the registry removes terminated
 * actors.
 */
const isThere = (cell: Cell): boolean => cell.accepting !== false

const isReachable = (routee: Cell): boolean => !(routee instanceof RemoteRef) || routee.isReachable

const inTurn = (routees: Routees): Choose => {
  let turn = 0
  return (_, isFit) => {
    const all = routees()
    for (let tries = 0; tries < all.length; tries++) {
      const routee = all[turn++ % all.length]!
      if (isFit(routee)) return routee
    }
    return undefined
  }
}

/** The number of draws after which a router searches all routees for a fit one. */
const maxDraws = 16

/** Returns the first fit routee that `below` draws. */
const draw = (
  all: ReadonlyArray<Cell>,
  isFit: (routee: Cell) => boolean,
  below: (length: number, attempt: number) => number
): Cell | undefined => {
  for (let attempt = 0; attempt < maxDraws && all.length > 0; attempt++) {
    const routee = all[below(all.length, attempt)]!
    if (isFit(routee)) return routee
  }
  const fit = all.filter(isFit)
  return fit.length === 0 ? undefined : fit[below(fit.length, maxDraws)]
}

const atRandom = (routees: Routees, seed: number): Choose => {
  const prng = make(seed, "router")
  const below = (length: number) => prng.below(length)
  return (_, isFit) => draw(routees(), isFit, below)
}

type ByKey = (key: number, isFit: (routee: Cell) => boolean) => Cell | undefined

/** The size of the largest pool that weighs all its routees for each message. */
const maxWeighed = 64

/** Chooses in constant time. No routee joins a pool, so the position of each is stable. */
const byIndex = (all: ReadonlyArray<Cell>): ByKey => (key, isFit) =>
  draw(all, isFit, (length, attempt) => (mix(mix(key) + attempt) >>> 0) % length)

/**
 * Chooses the routee with the highest weight for the key (D. Thaler, C. Ravishankar, "A name-based mapping scheme for
 * rendezvous", 1996). All nodes that know the same routees choose the same one.
 */
const byWeight = (routees: Routees): ByKey => {
  let known: ReadonlyArray<Cell> = []
  let names: ReadonlyArray<number> = []
  return (key, isFit) => {
    const all = routees()
    if (all !== known) {
      known = all
      names = all.map(({ address }) => hashLabel(escape(address.node, "/") + address.path))
    }
    let chosen: Cell | undefined
    let most = -1
    for (let index = 0; index < all.length; index++) {
      const routee = all[index]!
      const weight = mix(key ^ names[index]!)
      if (weight <= most || !isFit(routee)) continue
      most = weight
      chosen = routee
    }
    return chosen
  }
}

const refuse = (router: Cell, entry: Tagged): Verdict => {
  deadLetter(router, entry, "terminated", true)
  if (entry instanceof Ask) endAsk(entry, router.terminated?.reason ?? { _tag: "NotFound" })
  return "terminated"
}

const toOne = (router: Cell, choose: Choose): Entrance => {
  const isOther = (routee: Cell) => routee !== router && isThere(routee)
  const isNear = (routee: Cell) => isOther(routee) && isReachable(routee)
  // if no routee is reachable, one of them reports that
  const find = (message: Tagged) => isThere(router) ? choose(message, isNear) ?? choose(message, isOther) : undefined
  return {
    route: (message) => {
      const routee = find(message)
      return routee === undefined ? [] : [routee]
    },
    tell: (message) => find(message)?.tell(message) ?? refuse(router, message),
    offer: (message) => {
      const routee = find(message)
      if (routee !== undefined) return routee.offer(message)
      refuse(router, message)
      return undefined
    },
    ask: (ask) => {
      const routee = find(ask.message)
      if (routee === undefined) return void refuse(router, ask)
      ask.target = routee
      routee.ask(ask)
    }
  }
}

/** Sends a message to each actor. Returns an Effect if the sender has to wait. */
export const offerToAll = (
  all: ReadonlyArray<Cell>,
  message: Tagged,
  offer = (routee: Cell, message: Tagged) => routee.offer(message)
): Effect.Effect<void> | undefined => {
  const waits = all.flatMap((routee) => offer(routee, message) ?? [])
  // concurrently, so that a full routee does not delay the message to the others
  return waits.length === 0 ? undefined : Effect.all(waits, { concurrency: "unbounded", discard: true })
}

/** Returns the ref by which topics and broadcasts send to an actor. It does not wait for a node that has stopped answering. */
export const subscriberOf = (cell: Cell): Cell => (cell as { readonly asSubscriber?: Cell }).asSubscriber ?? cell

/** Like `offer`, but where that would wait for an unreachable node, the message leaves as with `unsafeTell`. */
const offerIfReachable = (routee: Cell, message: Tagged): Effect.Effect<void> | undefined => {
  const wait = routee.offer(message)
  if (wait === undefined || isReachable(routee)) return wait
  routee.tell(message)
  return undefined
}

const toAll = (router: Cell, routees: Routees): Entrance => {
  const present = () =>
    isThere(router) ? routees().filter((routee) => routee !== router && isThere(routee)).map(subscriberOf) : []
  return {
    route: present,
    tell: (message) => {
      const verdicts = present().map((routee) => routee.tell(message))
      if (verdicts.length === 0) return refuse(router, message)
      return verdicts.find((verdict) => verdict === "enqueued") ?? "dropped"
    },
    offer: (message) => {
      const all = present()
      if (all.length === 0) refuse(router, message)
      return offerToAll(all, message, offerIfReachable)
    },
    // the types exclude requests; if one is asked anyway, the first routee answers
    ask: toOne(router, () => present()[0]).ask
  }
}
