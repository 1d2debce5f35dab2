/**
 * The classic algorithms of mutual exclusion with the links that each needs, the order that it guarantees, and its
 * planted bugs.
 *
 * A bug changes the production code from outside: a message is ignored or not sent, or a state is changed.
 */
import type { NodeId } from "../../../core/NodeId.js"
import type { Protocol, Vocabulary } from "../../../core/Protocol.js"
import { perform, Recorder } from "../../../core/Recorder.js"
import type { Seat, Words } from "../../../protocols/mutual-exclusion/Door.js"
import { including, peersOf } from "../../../protocols/mutual-exclusion/Door.js"
import * as Lamport from "../../../protocols/mutual-exclusion/Lamport.js"
import * as Maekawa from "../../../protocols/mutual-exclusion/Maekawa.js"
import * as Raymond from "../../../protocols/mutual-exclusion/Raymond.js"
import * as RicartAgrawala from "../../../protocols/mutual-exclusion/RicartAgrawala.js"
import * as RoucairolCarvalho from "../../../protocols/mutual-exclusion/RoucairolCarvalho.js"
import * as SuzukiKasami from "../../../protocols/mutual-exclusion/SuzukiKasami.js"

/** A planted bug. */
export interface Bug<S extends Seat, M> {
  readonly says: string
  readonly plant: (protocol: Protocol<Words<S, M>>) => Protocol<Words<S, M>>
}

export interface Algorithm<S extends Seat, M> {
  readonly protocol: Protocol<Words<S, M>>
  readonly summary: string
  /** Whether it needs ordered links. */
  readonly isOrdered: boolean
  /** Returns the time of a node's open request, if the algorithm grants requests in this order. */
  readonly asked?: (state: S) => number
  readonly bugs: { readonly [name: string]: Bug<S, M> }
}

/** Changes the state after a step. It also receives the state before the step. */
type After<P extends Vocabulary> = (before: P["state"], after: P["state"]) => P["state"]

/** The messages of a node in a step, some of which are dropped. */
type Said<P extends Vocabulary> = ReadonlyArray<{ readonly to: NodeId; readonly message: P["message"] }>

/** Returns the protocol with changed states or dropped messages. */
const altered = <P extends Vocabulary>(
  protocol: Protocol<P>,
  { after = (_, state) => state, isSaid = () => true }: {
    readonly after?: After<P>
    readonly isSaid?: (message: P["message"], to: NodeId, step: Said<P>) => boolean
  }
): Protocol<P> => {
  const step = (
    before: P["state"],
    out: Parameters<Protocol<P>["onMessage"]>[3],
    run: (own: Recorder<P>) => P["state"]
  ) => {
    const own = new Recorder<P>((n, label) => out.choose(n, label))
    const state = after(before, run(own))
    const said = own.effects.flatMap((effect) => effect._tag === "Send" ? [effect] : [])
    for (const effect of own.effects) {
      if (effect._tag !== "Send" || isSaid(effect.message, effect.to, said)) perform(effect, out)
    }
    return state
  }
  return {
    ...protocol,
    onMessage: (state, from, message, out) => step(state, out, (own) => protocol.onMessage(state, from, message, own)),
    onRequest: (state, id, request, out) => step(state, out, (own) => protocol.onRequest!(state, id, request, own))
  }
}

const deafClock = <S extends Seat & { readonly clock: number }, M>(): Bug<S, M> => ({
  says: "a node does not set its clock forward when it hears of a later time",
  plant: (protocol) => ({
    ...protocol,
    onMessage: (state, from, message, out) => {
      const after = protocol.onMessage(state, from, message, out)
      return after.door._tag === state.door._tag ? { ...after, clock: state.clock } : after
    }
  })
})

export const lamport: Algorithm<Lamport.State, Lamport.Message> = {
  protocol: Lamport.protocol,
  summary: "Lamport's mutual exclusion: a queue at every node",
  isOrdered: true,
  asked: ({ queue, self }) => queue.get(self.id) ?? 0,
  bugs: {
    "enter-unacknowledged": {
      says: "a client enters when all but one have acknowledged",
      plant: (protocol) => ({
        ...protocol,
        onRequest: (state, id, request, out) => {
          const after = protocol.onRequest!(state, id, request, out)
          const peer = peersOf(state.self).at(-1)
          return peer === undefined || after.door._tag !== "Waiting"
            ? after
            : { ...after, acknowledged: including(after.acknowledged, peer) }
        }
      })
    },
    "silent-release": {
      says: "a client that leaves does not announce it",
      plant: (protocol) => altered(protocol, { isSaid: ({ _tag }) => _tag !== "Release" })
    },
    "deaf-clock": deafClock()
  }
}

export const ricartAgrawala: Algorithm<RicartAgrawala.State, RicartAgrawala.Message> = {
  protocol: RicartAgrawala.protocol,
  summary: "Ricart and Agrawala's mutual exclusion: a request asks all other nodes",
  isOrdered: false,
  asked: ({ asked }) => asked,
  bugs: {
    "never-defer": {
      says: "a request is always answered immediately, also when the own request is older",
      plant: (protocol) => ({
        ...protocol,
        onMessage: (state, from, message, out) => {
          if (message._tag === "Reply") return protocol.onMessage(state, from, message, out)
          out.send(from, { _tag: "Reply", clock: state.clock })
          return state
        }
      })
    },
    "forget-deferred": {
      says: "a client that leaves does not answer the deferred requests",
      plant: (protocol) => altered(protocol, { after: (_, state) => ({ ...state, deferred: new Set() }) })
    },
    "deaf-clock": deafClock()
  }
}

export const roucairolCarvalho: Algorithm<RoucairolCarvalho.State, RoucairolCarvalho.Message> = {
  protocol: RoucairolCarvalho.protocol,
  summary: "Roucairol and Carvalho's mutual exclusion: a node keeps its permissions",
  isOrdered: false,
  bugs: {
    "keep-what-was-given": {
      says: "a node that gives its permission keeps the one that it has",
      plant: (protocol) =>
        altered(protocol, {
          after: (before, state) =>
            state.missing.size > before.missing.size ? { ...state, missing: before.missing } : state
        })
    },
    "never-ask-again": {
      says: "a node whose client waits does not ask for the permission that it gave away",
      plant: (protocol) => altered(protocol, { isSaid: ({ _tag }, _, step) => _tag === "Reply" || !isAnswering(step) })
    }
  }
}

const isAnswering = (step: Said<Words<RoucairolCarvalho.State, RoucairolCarvalho.Message>>): boolean =>
  step.some(({ message }) => message._tag === "Reply")

export const maekawa: Algorithm<Maekawa.State, Maekawa.Message> = {
  protocol: Maekawa.protocol,
  summary: "Maekawa's mutual exclusion: votes from sets that intersect",
  isOrdered: false,
  bugs: {
    "never-yield": {
      says: "a node never returns a vote",
      plant: (protocol) =>
        altered(protocol, { after: (_, state) => ({ ...state, failed: new Set(), inquiries: new Set() }) })
    },
    "first-untold": {
      says:
        "a waiting node that is no longer the first is not informed, a message that Sanders found missing in Maekawa's paper",
      plant: (protocol) => ({
        ...protocol,
        onMessage: (state, from, message, out) =>
          altered(protocol, {
            isSaid: ({ _tag }, to) => _tag !== "Failed" || to === from || message._tag !== "Request"
          })
            .onMessage(state, from, message, out)
      })
    },
    "vote-for-all": {
      says: "a node votes for every request",
      plant: (protocol) => ({
        ...protocol,
        onMessage: (state, from, message, out) => {
          if (message._tag !== "Request") return protocol.onMessage(state, from, message, out)
          out.send(from, { _tag: "Vote", clock: state.clock })
          return state
        }
      })
    }
  }
}

export const suzukiKasami: Algorithm<SuzukiKasami.State, SuzukiKasami.Message> = {
  protocol: SuzukiKasami.protocol,
  summary: "Suzuki and Kasami's mutual exclusion: a request asks all other nodes for a token",
  isOrdered: false,
  bugs: {
    "keep-a-copy": {
      says: "a node that passes the token on keeps it as well",
      plant: (protocol) =>
        altered(protocol, { after: (before, state) => ({ ...state, token: state.token ?? before.token }) })
    },
    "ask-the-first": {
      says: "a request goes to the first node only, even if the token is elsewhere",
      plant: (protocol) => altered(protocol, { isSaid: ({ _tag }, to) => _tag === "Token" || to === "n1" })
    }
  }
}

export const raymond: Algorithm<Raymond.State, Raymond.Message> = {
  protocol: Raymond.protocol,
  summary: "Raymond's mutual exclusion: a token on a tree",
  isOrdered: false,
  bugs: {
    "keep-a-copy": {
      says: "a node that passes the token on keeps it as well",
      plant: (protocol) =>
        altered(protocol, {
          after: (before, state) =>
            before.towards === state.self.id ? { ...state, towards: before.towards, entries: before.entries } : state
        })
    },
    "never-ask-back": {
      says: "a node that passes the token on does not ask for it again while requests wait",
      plant: (protocol) =>
        altered(protocol, {
          isSaid: ({ _tag }, _, step) => _tag === "Token" || !step.some(({ message }) => message._tag === "Token")
        })
    }
  }
}

/** The names of the algorithms. */
export const names = [
  "lamport-mutex",
  "ricart-agrawala",
  "roucairol-carvalho",
  "maekawa",
  "suzuki-kasami",
  "raymond"
] as const

export type Name = (typeof names)[number]

/** Returns the names of all planted bugs. */
export const bugNames = (): ReadonlyArray<
  string
> => [...new Set(names.flatMap((name) => use(name, ({ bugs }) => Object.keys(bugs))))]

/** Passes the algorithm with this name to a function that works for all of them, and returns its result. */
export const use = <A>(name: Name, run: <S extends Seat, M>(algorithm: Algorithm<S, M>) => A): A => {
  switch (name) {
    case "lamport-mutex":
      return run(lamport)
    case "ricart-agrawala":
      return run(ricartAgrawala)
    case "roucairol-carvalho":
      return run(roucairolCarvalho)
    case "maekawa":
      return run(maekawa)
    case "suzuki-kasami":
      return run(suzukiKasami)
    case "raymond":
      return run(raymond)
  }
}
