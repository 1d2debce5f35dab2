/**
 * The field `origin` of a message. It is a unique name, from which the keys of the handler's calls are made, and which a dead letter
 * keeps. Its beginning also says where the message comes from. A stored origin may lack such a beginning.
 */
import { Buffer } from "node:buffer"
import * as records from "./records.js"
import { hashed } from "./rowKeys.js"

/** `sender` is the key of an actor, and `unique` a name that its partition has never used. */
export const originOfSend = (sender: string, unique: string): string => `%s${sender}/${unique}`

/** A call has its identity from its key. Its origin names the actor that has made it, and the stored work that has caused it. */
export const originOfCall = (sender: string, work?: records.Work): string =>
  originOfSend(sender, work === undefined ? "" : `!${Buffer.from(records.work.encode(work)).toString("base64url")}`)

/** The origin of a part of a transaction that may only read. */
export const originOfRead = (sender: string): string => originOfSend(sender, "?")

export const isRead = (origin: string | undefined): boolean => senderIn(origin) !== undefined && origin!.endsWith("/?")

export const workIn = (origin: string | undefined): records.Work | undefined => {
  const text = origin?.startsWith("%s") === true ? /\/!([\w-]+)$/.exec(origin)?.[1] : undefined
  return text === undefined ? undefined : records.work.decode(Buffer.from(text, "base64url"))
}

/** Returns the key of the actor that has sent a message, if its origin names one. */
export const senderIn = (origin: string | undefined): string | undefined =>
  origin?.startsWith("%s") === true ? origin.slice(2, origin.lastIndexOf("/")) : undefined

/** Stands for the escaped name of a job. An origin becomes a part of the key of a reminder, where some characters have a meaning. */
export const jobMarkOf = (name: string): string => hashed(name)

/** `unique` comes from the epoch, and `jobName` is escaped. */
export const originOfResult = (partition: number, unique: string, jobName: string | undefined): string =>
  `%j${partition}.${unique}${jobName === undefined ? "" : `/${jobMarkOf(jobName)}`}`

export const isResult = (origin: string | undefined): boolean => origin?.startsWith("%j") === true

/** Returns the mark of the job in the origin of its result, if that job has a name. */
export const jobMarkIn = (origin: string): string | undefined => origin.split("/")[1]

/** True if the first of two results of one actor was made after the second. Each has its epoch, and a number within that. */
export const isLaterResult = (origin: string, other: string): boolean => {
  const numbersIn = (one: string) => one.split("/")[0]!.split(".").map((digits) => Number.parseInt(digits, 36))
  const [[, epoch = 0, serial = 0], [, otherEpoch = 0, otherSerial = 0]] = [numbersIn(origin), numbersIn(other)]
  return epoch === otherEpoch ? serial > otherSerial : epoch > otherEpoch
}

/** The place of a call among those of one outside client. */
export interface ClientOrder {
  readonly client: string
  readonly number: number
  /** True if the client has given up an earlier call to the actor, which may still be on its way. */
  readonly isFence: boolean
}

/** `order` is `client.number`, or `client.number.fence`. */
export const originOfOrdered = (order: string): string => `%o${order}`

export const orderIn = (origin: string | undefined): ClientOrder | undefined => {
  const match = origin?.startsWith("%o") === true ? /^%o([\w-]{1,64})\.(\d{1,15})(\.fence)?$/.exec(origin) : null
  return match === null ? undefined : { client: match[1]!, number: Number(match[2]), isFence: match[3] !== undefined }
}
