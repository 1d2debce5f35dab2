/** The words for the actors, results and errors of a run. */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import type { DeadLetterReason } from "../../../../actor/DeadLetters.js"
import type { Address } from "../../../../actor/DeathWatch.js"
import type { Cell } from "../../../../actor/internal/Cell.js"
import { streamMark } from "../../../../actor/internal/Envelope.js"
import { RemoteRef } from "../../../../actor/internal/remote/RemoteRef.js"
import type { Tagged } from "../../../../actor/internal/types.js"
import { VirtualRef } from "../../../../virtual/internal/VirtualRef.js"
import type { Mark } from "../../../story/marks.js"
import { changesBetween, plain, show, type Snapshot } from "../../../story/values.js"
import { currentProcess } from "../Process.js"

/** A message for a `VirtualRef` waits at the gate of its sender. */
export type Receiver = Cell | RemoteRef | VirtualRef

export type Place = Pick<Mark, "lane" | "node" | "role">

/** A system without a network is called "local", on whichever node it runs. */
export const placeOf = (actor: Receiver): Place => {
  const { address } = actor
  const name = plain(isVirtual(address) ? address.path : address.path.slice(1), 100)
  if (actor instanceof VirtualRef) return { lane: name, node: undefined, role: "actor" }
  const process = actor instanceof RemoteRef ? undefined : Context.get(actor.inherited, currentProcess)
  const given = address.node === "local" ? process?.name : address.node
  const node = given && plain(given, 60)
  return { lane: node === undefined ? name : `${name} on ${node}`, node, role: "actor" }
}

export const isVirtual = ({ path }: Address): boolean => path.startsWith("//")

export const on = ({ node }: Place): string => node === undefined ? "" : `on ${node} `

/** The most details of one step. */
export const maxDetails = 16

export const changesOf = (before: Snapshot, after: Snapshot): ReadonlyArray<string> => [
  ...changesBetween(before.tree, after.tree),
  ...before.isWhole && after.isWhole ? [] : ["its state is too large to compare all of it"]
]

/** Returns undefined for an answer without a value, such as that of `Schema.Void`. */
export const answerOf = (request: Tagged, value: unknown): string | undefined => {
  if (streamMark in request) return "a stream"
  return value === undefined ? undefined : show(value)
}

export const errorOf = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  const message = messageOf(cause)
  return error instanceof Error && message !== "" ? plain(`${error.name}: ${message}`) : show(error)
}

/** Returns the first line of the message of an error, or an empty text. */
export const messageOf = (cause: Cause.Cause<unknown>): string => {
  const error = Cause.squash(cause)
  try {
    return error instanceof Error ? String(error.message).slice(0, 1_000).trim().split("\n")[0]! : ""
  } catch {
    return "" // its getter has thrown
  }
}

export const losses: { readonly [Reason in DeadLetterReason]: string } = {
  "terminated": "the actor has terminated",
  "overflow": "the mailbox or the buffer of the link is full",
  "poison": "its handler has crashed",
  "undecodable": "the actor has no handler for it, or its Schema does not fit",
  "unreachable": "the node is unreachable",
  "stash-lost": "the actor has terminated with it in its stash",
  "answered-twice": "it has its answer already"
}
