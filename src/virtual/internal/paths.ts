/** The path of a virtual actor, `//Type/id`, and the number that stands for it in the frames to its host. */
import { escape, unescape } from "../../core/Names.js"

export const prefixOf = (type: string): string => `//${escape(type, "/")}/`

export const pathOf = (type: string, id: string): string => prefixOf(type) + escape(id, "/")

export const prefixIn = (path: string): string => path.slice(0, path.lastIndexOf("/") + 1)

export const idIn = (path: string): string => unescape(path.slice(path.lastIndexOf("/") + 1), "/")

/**
 * Returns the lane of an id, which takes the place of an incarnation. It gives each id its own flow control, and lets
 * the host refuse a message that was meant for another epoch. The stash of an earlier activation has a lane of its own.
 */
export const laneOf = (hash: number, epoch: number, isStash: boolean): number =>
  (isStash ? 2 ** 51 : 0) + epoch % 2 ** 19 * 2 ** 32 + hash

export const isStashLane = (lane: number): boolean => lane >= 2 ** 51

export const epochIn = (lane: number): number => Math.floor(lane / 2 ** 32) % 2 ** 19

export const hashIn = (lane: number): number => lane % 2 ** 32
