// Checks that the lock file installs on every machine.
// usage: node scripts/lock.mjs
import { readFileSync } from "node:fs"
import process from "node:process"

/** Returns the entry that the package at `path` gets for `name`. Node.js looks in the nearest node_modules first. */
const resolved = (packages, path, name) =>
  path === ""
    ? packages[`node_modules/${name}`]
    : packages[`${path}/node_modules/${name}`] ??
      resolved(packages, path.slice(0, Math.max(0, path.lastIndexOf("/node_modules/"))), name)

const satisfies = (entry, wanted) => {
  const [, exact] = /^=?(\d+\.\d+\.\d+\S*)$/.exec(wanted) ?? []
  return entry !== undefined && (exact === undefined || entry.link === true || entry.version === exact)
}

/**
 * A package with native code has an optional dependency for each platform. `npm install` leaves out those that its
 * registry lacks, and `npm ci` then refuses the lock. A lock that names a host installs only where that host answers.
 */
const problems = ({ packages }) =>
  Object.entries(packages).flatMap(([path, entry]) => [
    ...Object.entries(entry.optionalDependencies ?? {})
      .filter(([name, wanted]) => !satisfies(resolved(packages, path, name), wanted))
      .map(([name, wanted]) =>
        `${name}@${wanted} is missing. Add an entry with its version, os, cpu and "optional": true.`
      ),
    .../^https?:/.test(entry.resolved ?? "") ? [`${path} names a host. Remove its field "resolved".`] : []
  ])

const found = problems(JSON.parse(readFileSync("package-lock.json", "utf8")))
for (const problem of found) console.error(problem)
console.log(`package-lock.json: ${found.length} problems`)
process.exitCode = found.length > 0 ? 1 : 0
