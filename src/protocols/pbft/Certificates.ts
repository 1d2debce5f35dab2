/**
 * Which texts are signed, what certificates must contain, and what proves that a replica lied. Every node that knows
 * the cluster can check all of it.
 *
 * @since 0.1.0
 */
import * as Canonical from "../../core/Canonical.js"
import type { NodeId } from "../../core/NodeId.js"
import type { Reply } from "../replication/Types.js"
import type { Config } from "./Config.js"
import { statementOf } from "./Digests.js"
import type {
  Batch,
  Checkpoint,
  Evidence,
  NewView,
  Order,
  Prepared,
  Proposal,
  Statement,
  ViewChange,
  Voucher
} from "./Types.js"

/**
 * The part of the configuration that certificates need.
 *
 * @since 0.1.0
 * @category models
 */
export type Cluster = Pick<
  Config<never, never, never>,
  "authenticator" | "digests" | "voters" | "quorum" | "rules" | "window" | "nullDigest"
>

type Digesting = Pick<Cluster, "authenticator" | "digests">

/** Returns the digest of an immutable value, which is computed once. */
const digestOf = ({ authenticator, digests }: Digesting, value: object, content: () => string): string => {
  let digest = digests.get(value)
  if (digest === undefined) digests.set(value, digest = authenticator.hash(content()))
  return digest
}

/**
 * Returns the primary of a view. The voters take turns, in their order.
 *
 * @since 0.1.0
 * @category accessors
 */
export const primaryOf = ({ voters }: Pick<Cluster, "voters">, view: number): NodeId => voters[view % voters.length]!

/**
 * Returns the text that is signed for a statement.
 *
 * @since 0.1.0
 * @category encoding
 */
export const textOf = ({ digest, kind, sequence, view }: Omit<Statement, "signature">): string =>
  `${kind} ${view} ${sequence} ${digest}`

/**
 * Returns the signature of this replica under a statement.
 *
 * @since 0.1.0
 * @category constructors
 */
export const sign = (
  { authenticator }: Pick<Cluster, "authenticator">,
  kind: Statement["kind"],
  view: number,
  sequence: number,
  digest: string
): string => authenticator.sign(textOf({ kind, view, sequence, digest }))

/**
 * Whether a replica of the cluster signed this statement.
 *
 * @since 0.1.0
 * @category predicates
 */
export const isSigned = (cluster: Cluster, signer: NodeId, statement: Statement): boolean =>
  cluster.voters.includes(signer) && cluster.authenticator.verify(signer, textOf(statement), statement.signature)

/**
 * Returns the text that the origin of an order signs.
 *
 * @since 0.1.0
 * @category encoding
 */
export const orderText = <S, C, R>(
  { authenticator, encodeCommand }: Config<S, C, R>,
  { id, operation, origin }: Omit<Order<C>, "signature">
): string =>
  operation._tag === "Command"
    ? `Order ${origin} ${id} ${operation.session} ${operation.sequence} ${operation.lowest} ${
      authenticator.hash(encodeCommand(operation.command))
    }`
    : `Order ${origin} ${id} ${operation._tag}`

/**
 * Returns the digest of a batch. It covers the texts that the origins of the orders signed, and their signatures. An
 * empty batch has the digest of the null request.
 *
 * @since 0.1.0
 * @category encoding
 */
export const batchDigest = <S, C, R>(config: Config<S, C, R>, batch: Batch<C>): string => {
  if (batch.length === 0) return config.nullDigest
  return digestOf(config, batch, () => batch.map((order) => `${orderTextOf(config, order)} ${order.signature}`).join())
}

const orderTextOf = <S, C, R>(config: Config<S, C, R>, order: Order<C>): string => {
  let text = config.digests.get(order)
  if (text === undefined) config.digests.set(order, text = orderText(config, order))
  return text
}

/**
 * Whether the origin of an order signed it, and the cluster accepts its command (`Options.isValid`).
 *
 * @since 0.1.0
 * @category predicates
 */
export const isGenuine = <S, C, R>(config: Config<S, C, R>, order: Order<C>): boolean =>
  config.voters.includes(order.origin) &&
  config.rules.isGenuine(config.authenticator.verify(order.origin, orderTextOf(config, order), order.signature)) &&
  (order.operation._tag !== "Command" || config.isValid(order.operation.command))

/**
 * Returns the digest of an answer. Equal answers have equal digests.
 *
 * @since 0.1.0
 * @category encoding
 */
export const replyDigest = <S, C, R>(
  { authenticator, encodeResult }: Config<S, C, R>,
  reply: Reply<R>
): string =>
  reply._tag === "Applied"
    ? authenticator.hash(`Applied ${reply.index} ${authenticator.hash(encodeResult(reply.result))}`)
    : authenticator.hash(Canonical.encode(reply))

const vouchersHold = (
  cluster: Cluster,
  vouchers: ReadonlyArray<Voucher>,
  statement: Omit<Statement, "signature">
): boolean =>
  new Set(vouchers.map(({ signer }) => signer)).size === vouchers.length &&
  vouchers.every(({ signature, signer }) => isSigned(cluster, signer, { ...statement, signature }))

const votes = (vouchers: ReadonlyArray<Voucher>, digest: string) => vouchers.map(({ signer }) => ({ signer, digest }))

/**
 * Whether a quorum signed this checkpoint. The initial checkpoint needs no signatures.
 *
 * @since 0.1.0
 * @category predicates
 */
export const isStable = (cluster: Cluster, { digest, sequence, vouchers }: Checkpoint): boolean =>
  sequence === 0
    ? digest === "" && vouchers.length === 0
    : cluster.rules.isStable(cluster.quorum, votes(vouchers, digest), digest) &&
      vouchersHold(cluster, vouchers, statementOf({ sequence, digest }))

/**
 * Whether the primary signed this proposal, and a quorum supports it.
 *
 * @since 0.1.0
 * @category predicates
 */
export const isPrepared = (cluster: Cluster, { digest, prepares, sequence, signature, view }: Prepared): boolean => {
  const primary = primaryOf(cluster, view)
  return prepares.every(({ signer }) => signer !== primary) &&
    cluster.rules.isPrepared(cluster.quorum, primary, votes(prepares, digest), digest) &&
    isSigned(cluster, primary, { kind: "PrePrepare", view, sequence, digest, signature }) &&
    vouchersHold(cluster, prepares, { kind: "Prepare", view, sequence, digest })
}

/**
 * Returns the digest that a view change signs. It covers everything that the view change claims.
 *
 * @internal
 */
export const changeDigest = (
  cluster: Digesting,
  claims: Pick<ViewChange, "checkpoint" | "prepared">
): string => digestOf(cluster, claims, () => Canonical.encode([claims.checkpoint, claims.prepared]))

/**
 * Returns a view change as a statement of its signer.
 *
 * @internal
 */
export const changeStatement = (cluster: Digesting, change: ViewChange): Statement => ({
  kind: "ViewChange",
  view: change.view,
  sequence: 0,
  digest: changeDigest(cluster, change),
  signature: change.signature
})

/**
 * Whether a view change was signed by its sender, and proves its claims.
 *
 * @internal
 */
export const isValidChange = (cluster: Cluster, change: ViewChange): boolean => {
  const { checkpoint, prepared, signer, view } = change
  const { rules, window } = cluster
  return isSigned(cluster, signer, changeStatement(cluster, change)) &&
    rules.isCertified(isStable(cluster, checkpoint)) &&
    prepared.every((one, i) =>
      rules.isWithin(one.sequence, checkpoint.sequence, window) && one.view < view &&
      (i === 0 || one.sequence > prepared[i - 1]!.sequence) && rules.isProved(isPrepared(cluster, one))
    )
}

/**
 * Returns the digest that a new view signs.
 *
 * @internal
 */
export const newViewDigest = (
  cluster: Digesting,
  content: Pick<NewView, "changes" | "proposals">
): string => digestOf(cluster, content, () => Canonical.encode([content.changes, content.proposals]))

/**
 * Returns a new view as a statement of its primary.
 *
 * @internal
 */
export const newViewStatement = (cluster: Digesting, newView: NewView): Statement => ({
  kind: "NewView",
  view: newView.view,
  sequence: 0,
  digest: newViewDigest(cluster, newView),
  signature: newView.signature
})

/**
 * Whether a new view follows from its view changes. Every backup computes this again.
 *
 * @internal
 */
export const isImplied = (cluster: Cluster, { changes, proposals, view }: NewView): boolean => {
  const { nullDigest, quorum, rules } = cluster
  return changes.length > 0 && new Set(changes.map(({ signer }) => signer)).size === changes.length &&
    changes.every((change) => change.view === view && isValidChange(cluster, change)) &&
    rules.mayBegin(quorum, changes) &&
    rules.isImplied(rules.outset(changes, nullDigest), proposals) &&
    proposals.every((proposal) => proposal.view === view && isProposed(cluster, proposal))
}

/**
 * Whether the primary of its view signed a proposal.
 *
 * @internal
 */
export const isProposed = (cluster: Cluster, { digest, sequence, signature, view }: Proposal): boolean =>
  isSigned(cluster, primaryOf(cluster, view), { kind: "PrePrepare", view, sequence, digest, signature })

/**
 * Whether evidence proves that a replica did what no correct replica does. Both statements must be signed by the
 * accused replica.
 *
 * @since 0.1.0
 * @category predicates
 */
export const isSound = (cluster: Cluster, evidence: Evidence): boolean => {
  const { signer } = evidence
  switch (evidence._tag) {
    case "Equivocation": {
      const { one, other } = evidence
      return cluster.rules.isConflict(one, other) && isSigned(cluster, signer, one) && isSigned(cluster, signer, other)
    }
    case "FalseNewView": {
      const { newView } = evidence
      return signer === primaryOf(cluster, newView.view) &&
        isSigned(cluster, signer, newViewStatement(cluster, newView)) && !isImplied(cluster, newView)
    }
  }
}
