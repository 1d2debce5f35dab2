/**
 * Shortens a story to what probably matters, and says what it has left out. Nothing here knows what a failed assertion
 * depends on. So it follows the actors that the failure names, and those to which something unusual has happened.
 */
import type { JournalRecord } from "../../durable/actors/internal/journal/Journal.js"
import type { Scene } from "./scenes.js"
import { atMost, counted, plain } from "./values.js"

type Scenes = ReadonlyArray<Scene>

const maxLanes = 8
const hint = "These are only the latest steps. To see those of one actor, put its id into the message of the assertion."

/** Keeps about `most` scenes, and all faults unless they alone are more than that. */
export const abridged = (
  whole: Scenes,
  failure: string,
  most: number
): { readonly scenes: Scenes; readonly omissions: ReadonlyArray<string> } => {
  const counts = countsOf(whole)
  const all = [...counts.keys()]
  const kept = all.length <= most && actorsIn(all).size <= maxLanes ? new Set(all) : chosen(all, failure, most)
  const scenes = all.filter((scene) => kept.has(scene)).map((scene) =>
    counts.get(scene) === 1 ? scene : { ...scene, text: `${scene.text} (${counts.get(scene)} times)` }
  )
  const omissions = omissionsOf(all.filter((scene) => !kept.has(scene)), actorsIn(scenes))
  const isBlind = actorsIn(scenes).size < actorsIn(all).size && repeatedCalls(all).length === 0 &&
    !all.some((scene) => isOfActor(scene) && (scene.isUnusual || isMeant(failure, scene)))
  return { scenes, omissions: isBlind ? [...omissions, hint] : omissions }
}

const actorOf = (record: JournalRecord) =>
  record._tag !== "Note" ? record.actor : typeof record.who === "string" ? undefined : record.who
const isOfActor = ({ record }: Scene): boolean => actorOf(record) !== undefined
const isFault = ({ record }: Scene): boolean => record._tag === "Note" && record.kind === "fault"
const actorsIn = (scenes: Scenes): ReadonlySet<string> => new Set(scenes.filter(isOfActor).map(({ who }) => who))

const grouped = (scenes: Scenes, keyOf: (scene: Scene) => string): ReadonlyMap<string, Scenes> => {
  const groups = new Map<string, Array<Scene>>()
  for (const scene of scenes) if (groups.get(keyOf(scene))?.push(scene) === undefined) groups.set(keyOf(scene), [scene])
  return groups
}

/** Equal scenes that change nothing are told once, as long as their actor does nothing else and no fault occurs. */
const countsOf = (scenes: Scenes): ReadonlyMap<Scene, number> => {
  const counts = new Map<Scene, number>()
  const told = new Map<string, Map<string, Scene>>()
  for (const scene of scenes) {
    const { details, isRead, record, text, who } = scene
    const isIdle = record._tag === "Step"
      ? isRead === true || record.outcome !== "succeeded"
      : record._tag === "Note" && record.kind === "call"
    const words = [text, ...details].join("\n")
    const first = (isIdle ? told.get(who)?.get(words) : undefined) ?? scene
    counts.set(first, (counts.get(first) ?? 0) + 1)
    if (isFault(scene)) told.clear()
    else if (isIdle) told.set(who, (told.get(who) ?? new Map()).set(words, first))
    else told.delete(who)
  }
  return counts
}

/** An id that could be any number or short word of the failure counts only in quotes, or after its type. */
const isNamedIn = (failure: string, { id, type }: { readonly id: string; readonly type: string }): boolean => {
  if (id === "" || !failure.includes(id)) return false
  const [name, kind] = [id, type].map((text) => text.replace(/[$()*+.?[\\\]^{|}]/g, "\\$&"))
  const before = /^([\d.-]+|[a-z]{1,2})$/i.test(id) ? `(["']|${kind}[ /])` : "(?<![\\w-])"
  return new RegExp(`${before}${name}(?![\\w-])`, "i").test(failure)
}

/** Whether a failure names the actor of a scene, the key of its job, or a text in its changes that looks like an id. */
const isMeant = (failure: string, { details, record }: Scene): boolean =>
  isNamedIn(failure, actorOf(record)!) ||
  (record._tag === "Job" ? [record.key] : details.join().match(/(?<=→ ")(?=[^"]*\d)[^"\s]{6,}(?=")/g) ?? [])
    .some((id) => isNamedIn(failure, { type: "key", id }))

const ordinaryFates = new Set<unknown>(["unconfirmed", "prepared", "dropped"])

/** Whether code of the application has failed, or has run more than once. */
const isGrave = ({ isUnusual, record }: Scene): boolean =>
  isUnusual &&
  (record._tag === "Note" ? record.kind === "dead letter" : record._tag === "Job" || !ordinaryFates.has(record.fate))

/** Of many scenes of one kind at one actor, it keeps the first two and the last two. */
const thinned = (scenes: Scenes): Scenes => {
  const kindOf = ({ isUnusual, record, who }: Scene) =>
    `${who} ${isUnusual} ${
      record._tag === "Note"
        ? record.kind
        : record._tag === "Job"
        ? record.job._tag + record.status
        : record.tag + record.outcome
    }`
  const middle = new Set(
    [...grouped(scenes, kindOf).values()].flatMap((group) => group.length > 5 ? group.slice(2, -2) : [])
  )
  return scenes.filter((scene) => !middle.has(scene))
}

/** Returns the calls without a key that come again after a fault. Their caller may have died before it had the answer. */
const repeatedCalls = (all: Scenes): Scenes => {
  const last = new Map<string, readonly [Scene, faults: number]>()
  let faults = 0
  return all.flatMap((scene) => {
    const { isRead, record, text, who } = scene
    if (isFault(scene)) faults++
    if (record._tag !== "Step" || isRead === true || (record.source !== "ask" && record.source !== "tell")) return []
    const earlier = last.get(who + text)
    last.set(who + text, [scene, faults])
    return earlier !== undefined && earlier[1] < faults ? [earlier[0], scene] : []
  })
}

const chosen = (all: Scenes, failure: string, most: number): ReadonlySet<Scene> => {
  const steps = all.filter(isOfActor)
  const lives = grouped(steps, ({ who }) => who)
  const kept = new Set<Scene>()
  const room = Math.floor(most * 0.75)
  /** The latest ones get the room that is left. */
  const keep = (scenes: Scenes, limit = room): void => {
    for (const scene of scenes.toReversed()) {
      if (kept.size < limit && actorsIn([...kept, scene]).size <= maxLanes) kept.add(scene)
    }
  }
  const odd = new Set([...steps.filter(({ isUnusual }) => isUnusual), ...repeatedCalls(all)])
  const named = [...lives.values()].filter((life) => life.some((scene) => isMeant(failure, scene)))
  const ranks = [
    named,
    ...[isGrave, (scene: Scene) => odd.has(scene)].map((test) => [...lives.values()].filter((life) => life.some(test)))
  ]
  const main = new Set(ranks.find((rank) => rank.length > 0))
  for (const life of new Set(ranks.flat())) {
    if (kept.size >= room) break
    const core = thinned(life.filter((scene) => odd.has(scene)))
    const jobs = new Set(core.flatMap(({ record }) => record._tag === "Job" ? [record.key] : []))
    keep(core)
    keep(thinned(life.filter(({ record }) => record._tag === "Job" && jobs.has(record.key))))
    if (!main.has(life)) continue
    keep(life.filter((_, i) => core.includes(life[i - 1]!) || core.includes(life[i + 1]!)))
    // a busy actor leaves room for the others
    keep(thinned(life.filter(({ isRead }) => isRead !== true)).slice(-Math.ceil(room / 2)))
    if (life !== named.at(-1)) continue
    // those who have talked to a named actor matter more than the trouble of others
    const told = [...kept]
    keep(told.flatMap(({ cause }) => cause ?? []))
    for (const partner of new Set(told.map(({ from }) => from).toReversed())) {
      keep(thinned(lives.get(partner ?? "")?.filter(({ isRead }) => isRead !== true) ?? []).slice(-Math.ceil(room / 3)))
    }
  }
  if (main.size === 0) keep(thinned(steps.filter(({ isRead }) => isRead !== true)))
  const consequences = steps.filter(({ cause }) => cause !== undefined && kept.has(cause))
  // the causal past, nearest first: a Set also visits what is added meanwhile
  for (const { cause } of kept) if (cause !== undefined) keep([cause])
  keep(consequences)
  for (const scene of kept) {
    const life = lives.get(scene.who)!
    const past = life.slice(0, life.indexOf(scene)).filter(({ isRead }) => isRead !== true)
    if (!consequences.includes(scene) && past.length <= 5) {
      keep([...past, ...scene.cause === undefined ? [] : [scene.cause]])
    }
  }
  // an assertion often follows a read
  for (const last of steps.slice(-1)) if (last.isRead === true) kept.add(last)
  const logs = all.filter((scene) => !isOfActor(scene) && !isFault(scene))
  const ownLogs = all.filter((scene, i) => !isOfActor(scene) && !isFault(scene) && kept.has(all[i - 1]!))
  const faults = all.filter(isFault)
  const isMarked = (scene: Scene) => kept.has(scene) && (odd.has(scene) || scene.record._tag === "Job")
  const shownFaults = faults.length <= most ? faults : faultsAround(all, isMarked).slice(0, most - room)
  return new Set([...kept, ...shownFaults, ...ownLogs.slice(-4), ...logs.slice(-2)])
}

/**
 * Returns the faults between the marked scenes, the nearest first. If none lies between them, a lasting fault may be the
 * cause, so it returns all. Without marks, the latest are first.
 */
const faultsAround = (all: Scenes, isMarked: (scene: Scene) => boolean): Scenes => {
  const line = all.filter((scene) => isFault(scene) || isMarked(scene))
  const marks = line.flatMap((scene, i) => isFault(scene) ? [] : [i])
  const faults = line.flatMap((scene, i) =>
    isFault(scene)
      ? [{ scene, i, distance: Math.min(line.length - i, ...marks.map((mark) => Math.abs(mark - i))) }]
      : []
  )
  // a step may be lost by a fault that has begun just before it
  const first = (marks[0] ?? 0) - 1
  const last = marks.at(-1) ?? 0
  const between = faults.filter(({ i }) => first <= i && i < last)
  return (between.some(({ i }) => i > first) ? between : faults).sort((a, b) => a.distance - b.distance).map((
    { scene }
  ) => scene)
}

const omissionsOf = (left: Scenes, shown: ReadonlySet<string>): ReadonlyArray<string> => {
  const steps = left.filter(isOfActor)
  const others = grouped(steps.filter(({ who }) => !shown.has(who)), ({ record }) => actorOf(record)!.type)
  const own = grouped(steps.filter(({ who }) => shown.has(who)), ({ who }) => who)
  const [faults, unusual] = [left.filter(isFault).length, steps.filter(({ isUnusual }) => isUnusual).length]
  const logs = left.length - steps.length - faults
  const parts = [
    ...atMost(
      [...others],
      4,
      "types",
      ([type, scenes]) =>
        `${counted(scenes.length, "step")} of ${counted(actorsIn(scenes).size, `other ${plain(type)} actor`)}`
    ),
    ...atMost([...own], 4, "actors", ([who, scenes]) => `${counted(scenes.length, "step")} of ${who}`),
    ...faults > 0 ? [counted(faults, "fault")] : [],
    ...logs > 0 ? [counted(logs, "log line")] : []
  ]
  const warning = unusual > 0 ? ` Repeated, failed or uncertain among them: ${unusual}.` : ""
  return parts.length === 0 ? [] : [`Left out: ${parts.join(", ")}.${warning}`]
}
