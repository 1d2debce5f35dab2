/**
 * What an execution and the keeper of its workflow's permits tell each other. The keeper is an actor of the executions' type, so
 * each host with the engine has it, also after a release has removed the limit.
 */
import * as Schema from "effect/Schema"
import { Message } from "../../../../actor/declare/Actor.js"
import { map } from "../../../../actor/declare/DurableActor.js"

const { Int, String: Text } = Schema

/** In the id of an execution's actor, a percent sign is always followed by a digit. */
export const keeperOf = (workflow: string): string => `${workflow}/%permits`

/** `claim` tells a request from the earlier ones of the same actor. */
const fields = { execution: Text, claim: Text }
const Claim = Schema.Struct(fields)
export type Claim = typeof Claim.Type

export class Acquire extends Message("Acquire", fields) {}
export class Grant extends Message("Grant", { claim: Text }) {}
export class Release extends Message("Release", fields) {}
/** From the keeper to itself, while executions wait. `after` is the key of the last holder that it has asked. */
export class Review extends Message("Review", { after: Text }) {}

/** Only a keeper has rows in these. `backlog` is in the order of arrival. */
export const collections = { holders: map(Text, Claim), backlog: map(Int, Claim) }
