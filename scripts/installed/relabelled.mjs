// A registry on loopback in which the packages of Effect have a version that does not exist yet.
import { once } from "node:events"
import { cpSync, createReadStream, readFileSync, writeFileSync } from "node:fs"
import { createServer } from "node:http"
import { join } from "node:path"
import process from "node:process"
import { readJson, root } from "../package/manifest.mjs"
import { run } from "../support/processes.mjs"

const names = ["effect", "@effect/platform-node", "@effect/platform-node-shared", "@effect/sql-pg"]

export const replaceIn = (file, before, after) => {
  const text = readFileSync(file, "utf8")
  if (!text.includes(before)) throw new Error(`${file} no longer has ${before}`)
  writeFileSync(file, text.replace(before, () => after))
}

/** Packs an installed package under another version. Returns its manifest, and the path of its tarball. */
const relabel = async (name, version, parent) => {
  const folder = join(parent, name, "package")
  const isNeeded = (file) => !/\.(ts|map|md)$/.test(file)
  cpSync(join(root, "node_modules", name), folder, { recursive: true, filter: isNeeded })

  const manifest = readJson(join(folder, "package.json"))
  if (name === "effect") replaceIn(join(folder, "dist/internal/version.js"), manifest.version, version)
  for (const ranges of [manifest.dependencies ?? {}, manifest.peerDependencies ?? {}]) {
    for (const other of names.filter((one) => one in ranges)) ranges[other] = `^${version}`
  }
  manifest.version = version
  writeFileSync(join(folder, "package.json"), JSON.stringify(manifest))

  await run("tar", ["-cf", "package.tar", "package"], join(parent, name))
  return { manifest, tarball: `${folder}.tar` }
}

/** Calls `use` with the address of the registry. It sends npm to its usual registry for all other packages. */
export const withRelabelled = async (version, folder, use) => {
  const usual = (await run("npm", ["config", "get", "registry"], root, process.env)).trim().replace(/\/$/, "")
  const packages = new Map()
  for (const name of names) packages.set(name, await relabel(name, version, folder))

  const server = createServer(({ headers, url }, response) => {
    const [name, file] = decodeURIComponent(url.slice(1)).split("/-/")
    if (!packages.has(name)) return response.writeHead(307, { location: `${usual}${url}` }).end()
    const { manifest, tarball } = packages.get(name)
    if (file !== undefined) return createReadStream(tarball).pipe(response)
    const dist = { tarball: `http://${headers.host}/${name}/-/package.tgz` }
    response.writeHead(200, { "content-type": "application/json" })
    response.end(
      JSON.stringify({ name, "dist-tags": { latest: version }, versions: { [version]: { ...manifest, dist } } })
    )
  }).listen(0, "127.0.0.1")
  await once(server, "listening")
  try {
    return await use(`http://127.0.0.1:${server.address().port}/`)
  } finally {
    server.close().closeAllConnections()
  }
}
