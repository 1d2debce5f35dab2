// What the package for Effect 4 has: its modules and its package.json, both derived from those for Effect 3.
import { join } from "node:path"
import { manifest, publicModules } from "../package/manifest.mjs"
import { home, readJson } from "./stage.mjs"

/** The bridge to Effect Cluster, whose successor in Effect 4 is unstable. */
const absent = ["durable/ActorEntity", "services/ClusterStorage"]

export const modules = () => publicModules().filter(({ path }) => !absent.includes(path))

const tested = readJson(join(home, "package.json")).devDependencies

export const isEffect = (name) => name === "effect" || name.startsWith("@effect/")

/** The oldest version of Effect that the package accepts. A node checks a later minor version when it starts. */
export const oldestEffect = "4.2.1"

/** The packages of Effect have one version. Those that the tests do not install have moved into `effect`. */
const peers = Object.fromEntries([
  ...Object.keys(tested).filter(isEffect).map((name) => [name, `^${oldestEffect}`]),
  ...Object.entries(manifest.peerDependencies).filter(([name]) => !isEffect(name) && name !== "pg"),
  ["vitest", ">=5.0.0"]
])

const { devDependencies: _tools, packageManager: _manager, scripts: _scripts, ...common } = manifest

/** `ActorNode` needs these for its HTTP server and for PostgreSQL, so a plain install brings them. */
const required = ["effect", "@effect/platform-node", "@effect/sql-pg"]

export const edition = {
  ...common,
  name: `${manifest.name}-effect4`,
  exports: Object.fromEntries(
    Object.entries(manifest.exports).filter(([, to]) => !absent.some((name) => to?.default === `./dist/${name}.js`))
  ),
  // `@effect/sql-pg` 3 installs it, and version 4 has a driver of its own
  dependencies: { ...manifest.dependencies, pg: manifest.peerDependencies.pg },
  peerDependencies: peers,
  peerDependenciesMeta: Object.fromEntries(
    Object.keys(peers).filter((name) => !required.includes(name)).map((name) => [name, { optional: true }])
  )
}
