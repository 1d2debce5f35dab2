/**
 * The file in the data folder of `synod node` that names the members which may run an earlier release.
 *
 * @internal
 */
import { nodeFileSystem, replaceFile } from "../../../storage/internal/FileSystem.js"
import { readIfThere } from "../../../storage/internal/Recovery.js"

export const releasesName = "releases.json"

/** Returns `undefined` if there is no such file. */
export const readReleases = async (data: string): Promise<string | undefined> =>
  (await readIfThere(nodeFileSystem, `${data}/${releasesName}`))?.toString()

export const writeReleases = (data: string, text: string): Promise<void> =>
  replaceFile(nodeFileSystem, data, releasesName, new TextEncoder().encode(text))
