/**
 * Checks that a snapshot belongs to the index that it names: some node must have had this image at that index.
 *
 * @since 0.2.0
 */
import * as Canonical from "../../../core/Canonical.js"
import type { Image, StateMachine } from "../../../protocols/replication/Types.js"
import type { Member } from "../../simulation/Scenario.js"

/**
 * The vocabulary of a protocol whose nodes take snapshots.
 *
 * @since 0.2.0
 * @category models
 */
export interface Words<S, R> {
  readonly state: {
    readonly applied: number
    readonly machine: S
    readonly sessions: Image<S, R>["sessions"]
    readonly durable: { readonly snapshot: { readonly index: number; readonly data: Uint8Array } | undefined }
  }
}

/**
 * Stores the state at each index, and compares new snapshots with it.
 *
 * @since 0.2.0
 * @category models
 */
export class ImageMonitor<S, R> {
  private readonly images = new Map<number, Image<S, R>>()

  constructor(private readonly machine: Pick<StateMachine<S, never, R>, "encode">) {}

  /** Called after a step of a node. Returns a description of the error, if there is one. */
  check(
    id: Member<never>["id"],
    state: Words<S, R>["state"] | undefined,
    before: Words<S, R>["state"] | undefined
  ): { readonly property: string; readonly detail: string } | undefined {
    if (state === undefined) return undefined
    const { applied, durable: { snapshot }, machine, sessions } = state
    if (applied !== before?.applied && !this.images.has(applied)) {
      this.images.set(applied, { state: machine, sessions })
    }
    if (snapshot === undefined || snapshot === before?.durable.snapshot) return undefined
    const image = this.images.get(snapshot.index)
    if (
      image !== undefined && Canonical.fingerprint(this.machine.encode(image)) === Canonical.fingerprint(snapshot.data)
    ) {
      return undefined
    }
    return { property: "SnapshotIsOfItsIndex", detail: `${id}: the snapshot of ${snapshot.index} holds another state` }
  }
}
