/**
 * Lasting speeds for the links and disks of a cluster. If each delay is drawn anew, a link is hardly ever slow for several
 * messages in a row. A speed only says where a delay lies between the bounds that the test has declared.
 */
import type { Choice } from "../../../../core/Choice.js"
import { onceIn, slowShare } from "./rankings.js"

/** Returns the place of the next delay, from 0 for the shortest to 1 for the longest. Undefined leaves it to chance. */
export type Speed = () => number | undefined

/** Returns the speed of the link between two nodes, or of the disk of one. */
export type Speeds = (...nodes: ReadonlyArray<string>) => Speed

export const byChance: Speeds = () => () => undefined

const streamOf = (choice: Choice, nodes: ReadonlyArray<string>): Choice =>
  nodes.reduce((parent, node) => parent.fork(node), choice)

const places = [0, 0, 0.5, 1, 1]

/** Each link and each disk has one speed for the whole run. */
const lasting = (choice: Choice): Speeds => (...nodes) => {
  const place = places[streamOf(choice, nodes).below(places.length, "speed")]!
  return () => place
}

/** The mean numbers of messages between two holds of a link. */
const scales = [16, 4]
const longestHold = 8

/** All links and disks are fast, but each is sometimes held for some messages or syncs. */
const held = (choice: Choice): Speeds => {
  const scale = scales[choice.below(scales.length, "scale")]!
  return (...nodes) => {
    const own = streamOf(choice, nodes)
    let left = 0
    return () => {
      if (left > 0) left--
      if (left === 0 && onceIn(own, scale, "hold")) left = 1 + own.below(longestHold, "length")
      return left > 0 ? 1 : 0
    }
  }
}

/** The links and disks of some nodes are slow, and all others are fast. */
const slowNodes = (choice: Choice): Speeds => {
  const known = new Map<string, boolean>()
  const isSlow = (node: string): boolean => {
    if (!known.has(node)) known.set(node, onceIn(choice.fork(node), slowShare, "slow"))
    return known.get(node)!
  }
  return (...nodes) => {
    const place = nodes.some(isSlow) ? 1 : 0
    return () => place
  }
}

const kinds = [() => byChance, lasting, held, slowNodes]

export const drawSpeeds = (choice: Choice): Speeds => kinds[choice.below(kinds.length, "speeds")]!(choice)

/** Returns the delay that a speed gives between two bounds, in whole steps from `min` as a drawn one is. */
export const delayAt = (
  speed: Speed,
  { max, min }: { readonly min: number; readonly max: number }
): number | undefined => {
  const place = speed()
  return place === undefined ? undefined : min + Math.floor(place * Math.max(0, max - min))
}
