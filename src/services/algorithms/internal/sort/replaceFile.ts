/**
 * Gives a completed file the name of another one, as if that had been overwritten: mode, owner and symbolic links stay,
 * and the content is written into devices and pipes.
 *
 * A regular file is replaced by a rename, so it always has either the old or the new content. Its other hard links keep
 * the old content. If a rename is impossible (a mount point, a folder without write permission, an owner that cannot be
 * kept), the file is overwritten in place.
 *
 * @internal
 */
import type { Stats } from "node:fs"
import { constants, createReadStream, createWriteStream } from "node:fs"
import * as fsp from "node:fs/promises"
import * as path from "node:path"
import process from "node:process"
import { pipeline } from "node:stream/promises"
import { nodeFileSystem, syncDirectory } from "../../../../storage/internal/FileSystem.js"

/** What a name refers to after its links were followed. */
export type Place =
  | { readonly _tag: "Absent"; readonly path: string }
  | { readonly _tag: "File"; readonly path: string; readonly stats: Stats }
  | { readonly _tag: "Folder" | "Socket"; readonly path: string }
  /** A device, a pipe, or an open descriptor such as `/dev/stdout`. */
  | { readonly _tag: "Stream"; readonly path: string; readonly descriptor: number | undefined }

const mostLinks = 40

/** Follows symbolic links, also to a missing file. Fails with ENOENT if its folder is missing. */
export const locate = async (name: string): Promise<Place> => {
  let at = name
  for (let links = 0; links < mostLinks; links++) {
    const folder = await fsp.realpath(path.dirname(at))
    at = path.join(folder, path.basename(at))
    if (/^(\/proc\/[^/]+|\/dev)\/fd$/.test(folder)) {
      return { _tag: "Stream", path: at, descriptor: Number(path.basename(at)) }
    }
    const stats = await fsp.lstat(at).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return undefined
      throw error
    })
    if (stats === undefined) return { _tag: "Absent", path: at }
    if (stats.isFile()) return { _tag: "File", path: at, stats }
    if (stats.isDirectory() || stats.isSocket()) return { _tag: stats.isSocket() ? "Socket" : "Folder", path: at }
    if (!stats.isSymbolicLink()) return { _tag: "Stream", path: at, descriptor: undefined }
    at = path.resolve(folder, await fsp.readlink(at))
  }
  throw Object.assign(new Error(`ELOOP: too many symbolic links, ${name}`), { code: "ELOOP" })
}

/** Moves the completed file `from` to the place of `to`. */
export const replaceFile = async (from: string, to: string): Promise<void> => {
  const place = await locate(to)
  if (place._tag === "Stream") await append(from, place)
  else {
    try {
      if (place._tag === "File") await prepare(from, place.stats)
      await fsp.rename(from, place.path)
      return await syncName(place.path)
    } catch (error) {
      if (!isRefusal(error)) throw error
      await overwrite(from, place.path)
    }
  }
  await fsp.rm(from)
}

/** Makes a new name durable. A folder that cannot be read, or a file system without such a sync, does not allow it. */
const syncName = (file: string): Promise<void> =>
  syncDirectory(nodeFileSystem, path.dirname(file)).catch((error: NodeJS.ErrnoException) => {
    if (!["EACCES", "EINVAL", "ENOTSUP", "EPERM"].includes(String(error.code))) throw error
  })

/** The new file is on disk, with the attributes of the old one, before the old one is replaced. */
const prepare = async (from: string, { gid, mode, uid }: Stats): Promise<void> => {
  const file = await fsp.open(from, "r+")
  try {
    const own = await file.stat()
    if (own.uid !== uid || own.gid !== gid) await file.chown(uid, gid)
    await file.chmod(mode & 0o7777) // after the owner, because changing it may clear bits
    await file.sync()
  } finally {
    await file.close()
  }
}

/** The errors of the system after which the content can still be written in place. */
const isRefusal = (error: unknown): boolean =>
  error instanceof Error && "code" in error &&
  ["EACCES", "EBUSY", "EPERM", "EROFS", "EXDEV"].includes(String(error.code))

const overwrite = (from: string, to: string): Promise<void> =>
  pipeline(createReadStream(from), createWriteStream(to, { flush: true }))

/** Standard output and standard error are streams of this process. Opening them again fails if they are sockets. */
const append = async (from: string, { descriptor, path }: Place & { readonly _tag: "Stream" }): Promise<void> => {
  const source = createReadStream(from)
  if (descriptor === 1) return pipeline(source, process.stdout, { end: false })
  if (descriptor === 2) return pipeline(source, process.stderr, { end: false })
  await pipeline(source, (await fsp.open(path, constants.O_WRONLY | constants.O_APPEND)).createWriteStream())
}
