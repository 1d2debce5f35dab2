/** How the keys of a task choose its shard, its job and its rows. All of this is a stored format, and must never change. */
import { hash as digest } from "node:crypto"
import { Reader } from "../../../../network/codec/bytes.js"
import { hash } from "../../../../protocols/placement/Placement.js"
import { lazy, type Value } from "../rows/layouts.js"
import { RunHead } from "./taskMessages.js"

/** An absent key is empty. */
export interface Keys {
  readonly key: string
  readonly serialKey: string
}

/** `seq` numbers the additions to one shard. */
export interface Numbered extends Keys {
  readonly seq: number
}

/** Another number would move keys to shards that do not know them. */
const shards = 16

/** Returns the id of a shard's actor. */
export const shardOf = (text: string): string => String(hash(text) % shards)

/** The key of a row is limited in its length, and the keys of users may take several bytes for each character. */
const shortened = (text: string): string => digest("sha256", text, "base64url").slice(0, 22)

/** A lane runs one task at a time. It is the serial key, or else the key. The task must have one of them. */
export const laneOf = ({ key, serialKey }: Keys): string => shortened(serialKey === "" ? `k${key}` : `s${serialKey}`)

/** The name of a task's job. All tasks with the same keys share it. */
export const jobNameOf = ({ key, seq, serialKey }: Numbered): string =>
  key === "" ? `#${seq}` : JSON.stringify([serialKey, key])

/** The key of a task's row, and the name of its reminder. */
export const idOf = (task: Numbered): string => task.key === "" ? jobNameOf(task) : shortened(jobNameOf(task))

export type Head = typeof RunHead.Type

const headCodec = lazy(RunHead)

/** Reads the fields with which the message of each job of a shard begins. */
export const headOf = ({ bytes }: Value): Head => headCodec().decode(new Reader(bytes))
