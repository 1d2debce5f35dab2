/**
 * Watches keys. If a member is lost, the watch continues at another one after the last revision.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { Change, Progress } from "../../../cluster/contract/keys.js"
import type { BadRequest, Forbidden, Unauthorized } from "../ClientError.js"
import { Compacted } from "../ClientError.js"
import type { ServerEvent } from "./events.js"
import { serverEvents } from "./events.js"
import type { Members } from "./members.js"

export interface WatchOptions {
  /** Watches a single key. */
  readonly key?: string | undefined
  /** Watches all keys with this prefix. */
  readonly prefix?: string | undefined
  /** The first revision. Defaults to the next one. */
  readonly from?: number | undefined
}

const read = <A, I>(schema: Schema.Codec<A, I>) => {
  const decode = Schema.decodeEffect(Schema.fromJsonString(schema))
  return ({ data }: ServerEvent): Effect.Effect<A> => Effect.orDie(decode(data)) // the contract has these data
}

const readChange = read(Change)
const readProgress = read(Progress)
const readCompacted = read(Compacted)

export const watch = (
  members: Members,
  { from, key, prefix }: WatchOptions = {}
): Stream.Stream<typeof Change.Type, BadRequest | Compacted | Forbidden | Unauthorized> =>
  Stream.suspend(() => {
    let next = from
    /**
     * The number of members that were asked since one lacked the next revision, even if they did not answer. A member
     * that has just started has few revisions.
     */
    let without = 0
    /** The cluster of the watch, and a revision that it is known to have. */
    let cluster: string | undefined
    let history: ReadonlyArray<string> | undefined
    let known = 0
    const replaced = (why: string, floor: number) =>
      Effect.fail(
        new Compacted({ wanted: next ?? 0, floor, message: `${why}: check the endpoints, and list the keys again` })
      )
    const advance = (revision: number): void => {
      if (next !== undefined && revision < next) return
      next = revision + 1
      known = revision
      without = 0
    }
    const take = (event: ServerEvent): Effect.Effect<typeof Change.Type | undefined, Compacted> => {
      switch (event.name) {
        case "change":
          return Effect.map(readChange(event), (change) => {
            advance(change.revision)
            return change
          })
        case "progress":
          return Effect.flatMap(readProgress(event), ({ revision }) => {
            // each connection begins with this event, after a linearizable read
            if (revision < known) {
              return replaced(`the cluster went back from revision ${known} to ${revision}`, revision)
            }
            cluster ??= event.cluster
            if (event.cluster !== undefined && event.cluster !== cluster) {
              return replaced(`the watch of cluster ${cluster} has reached cluster ${event.cluster}`, revision)
            }
            // clusters of one name differ in their history, of which all members share a part
            const theirs = event.id?.split("@")[1]?.split(".")
            history ??= theirs
            if (theirs?.some((part) => history?.includes(part)) === false) {
              return replaced("the watch has reached another cluster of the same name", revision)
            }
            known = revision
            advance(revision)
            return Effect.undefined
          })
        case "compacted":
          return Effect.flatMap(
            readCompacted(event),
            (error) => (without ||= 1) < members.all.length ? Effect.undefined : Effect.fail(error)
          )
        default:
          return Effect.undefined
      }
    }
    const asked = () => {
      if (without > 0) {
        without++
      }
      return { path: "/watch", urlParams: { key, prefix, from: next } }
    }
    return Stream.filter(Stream.mapEffect(serverEvents(members, asked), take), (change) => change !== undefined)
  })
