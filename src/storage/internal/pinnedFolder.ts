/** Notices that another program has moved, deleted or replaced a folder that is in use. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { nodeFileSystem as files } from "./FileSystem.js"

export const replacedFolder = (path: string): Error =>
  Object.assign(new Error(`another program has moved, deleted or replaced the folder ${path}`), { code: "ELOCKED" })

/**
 * Returns a function that tells whether the path still names the folder that it names now. The folder is kept open,
 * because a file system would otherwise give its inode to the next new one.
 */
export const pinFolder = (path: string): Effect.Effect<() => boolean, never, Scope.Scope> =>
  Effect.map(
    Effect.acquireRelease(
      Effect.promise(() => files.open(path, "r").catch(() => undefined)), // not every system opens folders
      (fd) => fd === undefined ? Effect.void : Effect.promise(() => files.close(fd).catch(() => undefined))
    ),
    () => {
      const inode = files.inodeOf?.(path)
      return () => files.inodeOf?.(path) === inode
    }
  )
