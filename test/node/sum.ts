/** The options of a node that adds numbers, and stores each of them. */
import * as Schema from "effect/Schema"
import * as Protocol from "synod/core/Protocol"
import * as Codec from "synod/network/Codec"
import { a } from "./support.js"

type Sum = Protocol.Types<{ state: number; request: number; reply: number; record: number; durable: number }>

const protocol = Protocol.make<Sum>({
  name: "sum",
  durable: { empty: 0, fold: (total, by) => total + by },
  start: (_, total) => total,
  onMessage: (total) => total,
  onRequest: (total, id, by, out) => {
    out.persist(by)
    out.reply(id, total + by)
    return total + by
  }
})
const number = Codec.fromSchema(Schema.Number)
const codecs = { message: Codec.fromSchema(Schema.Never), record: number, durable: number }

export const sumOptions = { protocol, node: a, nodes: [a], cluster: "test", codecs }
