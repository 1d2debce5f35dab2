/** The message in which nodes of durable actors tell each other about their servers. */
import { parseSide, type Side } from "../../../../services/consensus/internal/timelines/sides.js"
import { type Marked, marked } from "./Lineage.js"

/** No session of a caller or an actor begins so. */
const prefix = "#timeline/"

/** A side travels as the answer to a call that nobody has made. */
export const messageOf = (identity: number, side: Side): Marked =>
  marked(identity, {
    _tag: "Answer",
    partition: 0,
    epoch: 1,
    session: prefix + JSON.stringify(side),
    sequence: side.number,
    status: "Done",
    outcome: undefined
  })

export const sideIn = (one: Marked): Side | undefined => {
  const message = one._tag === "Marked" ? one.message : one
  if (message._tag !== "Answer" || !message.session.startsWith(prefix)) return undefined
  return parseSide(message.session.slice(prefix.length))
}
