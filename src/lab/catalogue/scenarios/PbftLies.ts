/**
 * The messages that a Byzantine replica of PBFT can send instead of the correct ones: everything that it can sign. It
 * signs only in its own name. It can omit statements that others signed, but not change them.
 *
 * @since 0.1.0
 */
import { symbolic } from "../../../protocols/pbft/Authenticator.js"
import {
  batchDigest,
  changeDigest,
  newViewDigest,
  orderText,
  primaryOf,
  sign,
  textOf
} from "../../../protocols/pbft/Certificates.js"
import type { Config } from "../../../protocols/pbft/Config.js"
import { statementOf } from "../../../protocols/pbft/Digests.js"
import type { Message, Order, Proposal } from "../../../protocols/pbft/Types.js"
import type { Alter } from "../../simulation/Byzantine.js"
import { altered } from "../../simulation/Byzantine.js"

/**
 * Returns a function that changes messages of a cluster with this configuration.
 *
 * @since 0.1.0
 * @category constructors
 */
export const lies = <S, C, R>(of: Config<S, C, R>): Alter<Message<C>> => (message, choose, self) => {
  const config = { ...of, authenticator: symbolic(self) }
  const proposed = (proposal: Omit<Proposal, "signature">): Proposal => ({
    ...proposal,
    signature: sign(config, "PrePrepare", proposal.view, proposal.sequence, proposal.digest)
  })
  // `altered` keeps the type of a value
  const edited = <A>(value: A): A => altered(value, choose, self) as A
  switch (message._tag) {
    case "PrePrepare": {
      // another batch of genuine orders
      const { batch, proposal } = message
      const other = choose(2, "batch") === 0 ? batch.slice(1) : batch.toReversed()
      return {
        _tag: "PrePrepare",
        proposal: proposed({ ...proposal, digest: batchDigest(config, other) }),
        batch: other
      }
    }
    case "Prepare": {
      const { digest, sequence, view } = edited({
        view: message.view,
        sequence: message.sequence,
        digest: message.digest
      })
      return { _tag: "Prepare", view, sequence, digest, signature: sign(config, "Prepare", view, sequence, digest) }
    }
    case "Checkpoint": {
      const { digest, sequence } = edited({ sequence: message.sequence, digest: message.digest })
      const signature = config.authenticator.sign(textOf(statementOf({ sequence, digest })))
      return { _tag: "Checkpoint", sequence, digest, signature }
    }
    case "Order": {
      const order: Order<C> = edited(message.order)
      return { _tag: "Order", order: { ...order, signature: config.authenticator.sign(orderText(config, order)) } }
    }
    case "ViewChange": {
      // it omits a certificate, or invents one
      const { change } = message
      const prepared = choose(2, "claim") === 0
        ? change.prepared.slice(0, -1)
        : change.prepared.map((one) => ({ ...one, digest: config.nullDigest }))
      const signature = sign(config, "ViewChange", change.view, 0, changeDigest(config, { ...change, prepared }))
      return { _tag: "ViewChange", change: { ...change, prepared, signature } }
    }
    case "NewView": {
      const { newView } = message
      if (primaryOf(config, newView.view) !== self) return edited(message)
      const proposals = newView.proposals.map((one) => proposed({ ...one, digest: config.nullDigest }))
      const signature = sign(config, "NewView", newView.view, 0, newViewDigest(config, { ...newView, proposals }))
      return { _tag: "NewView", newView: { ...newView, proposals, signature } }
    }
    case "Image": {
      const data = message.data.slice()
      if (data.length > 0) data[choose(data.length, "byte")]! ^= 1
      return { ...message, data }
    }
    default:
      return edited(message)
  }
}
