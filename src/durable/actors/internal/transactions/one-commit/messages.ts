/** The values that `protocols/transactions/Coordinator.ts` passes on, and when a node may use that protocol. */
import type { Environment } from "../../partition/Environment.js"
import type { BodyOf } from "../../rows/records.js"
import type { OwnerReply } from "../../rows/transactions.js"

export type Lock = BodyOf<"Lock">
export type Decide = BodyOf<"Decide">
export type Request = BodyOf<"AwaitEpoch" | "Decide" | "Lock" | "Unlock">
export type Vote = Decide["votes"][number]
export type Reply = OwnerReply

/** How an attempt ends. One that is `Unfit` has had no effect, and needs the chain. */
export type Ending = Extract<Reply, { readonly _tag: "Aborted" | "Committed" | "Unfit" }>

/** Locks in memory are a shortcut. The plain path is the chain. */
export const locksInMemory = ({ tasks }: Environment): boolean => tasks.mode.shortcut(true) === true

export const commitsOnce = (env: Environment): boolean =>
  locksInMemory(env) && env.store.takesForeignWrites?.() === true
