/** The errors of the system in words. */

/** Returns in a few words why the system refused a file. */
export const reasonOf = (error: unknown): string => {
  if (!(error instanceof Error)) return String(error)
  const code = "code" in error ? String(error.code) : ""
  return reasons[code] ?? error.message
}

/** Replaces an error code of the system at the end of a text by words. */
export const inWords = (text: string): string => text.replace(/\bE[A-Z]+$/, (code) => reasons[code] ?? code)

const reasons: { readonly [code: string]: string | undefined } = {
  EACCES: "permission denied",
  EDQUOT: "the disk quota is used up",
  EFBIG: "the file is larger than the system allows",
  EISDIR: "is a directory, not a file",
  ENOENT: "no such file",
  ENOSPC: "no space left on the disk",
  ENOTDIR: "no such file",
  ENXIO: "is a socket, or a device that is not there",
  EPERM: "permission denied",
  EROFS: "the file system is read-only"
}
