// Lint rules of this project, which .oxlintrc.json loads. Their names begin with `house/`.

/** `xs.push(...ys)` puts every element on the stack, and throws a RangeError for about 100,000 elements or more. */
const noSpreadPush = {
  create: (context) => ({
    CallExpression(node) {
      const { arguments: args, callee } = node
      const isPush = callee.type === "MemberExpression" && ["push", "unshift"].includes(callee.property.name)
      if (isPush && args.some((arg) => arg.type === "SpreadElement")) {
        context.report({
          node,
          message:
            "Append in a loop or with concat: a spread fails for many elements, because it puts all of them on the stack."
        })
      }
    }
  })
}

/** `new Date()` reads the system clock, like `Date.now()`. */
const noWallClock = {
  create: (context) => ({
    NewExpression(node) {
      if (node.callee.name === "Date" && node.arguments.length === 0) {
        context.report({ node, message: "Read the time from Effect's Clock, or take it as a value." })
      }
    }
  })
}

/** The functions of Effect that `src/fibers` replaces, and their replacements. Few tests would notice the difference. */
const replacements = {
  ...Object.fromEntries(
    ["callback", "forever", "forkChild", "forkDetach", "forkIn", "forkScoped", "yieldNow"]
      .map((name) => [`Effect.${name}`, `Microtask.${name}`])
  ),
  ...Object.fromEntries(
    ["make", "bounded", "unbounded", "dropping", "sliding"].map((name) => [`Queue.${name}`, "Microtask.queue"])
  ),
  "Deferred.await": "Microtask.awaitDeferred",
  "Latch.make": "Microtask.Latch",
  "Latch.makeUnsafe": "Microtask.Latch",
  "Effect.logWarning": "ObservedLog.warning",
  "Effect.logError": "ObservedLog.error",
  "Duration.toMillis": "clampedMillis",
  "Duration.toSeconds": "clampedSeconds",
  "Layer.build": "buildFresh"
}

const useFibers = {
  create: (context) => ({
    MemberExpression(node) {
      const replacement = replacements[`${node.object.name}.${node.property.name}`]
      if (replacement !== undefined) {
        context.report({ node, message: `Use ${replacement} of src/fibers, which says why.` })
      }
    }
  })
}

/** `assert` of fast-check returns a promise. A test that drops it passes whatever the property says. */
const awaitProperty = {
  create: (context) => ({
    ExpressionStatement({ expression: node }) {
      const { object, property } = node.callee ?? {}
      if (property?.name === "assert" && /^(FastCheck|fc?)$/.test(object.name)) {
        context.report({ node, message: "Await or return this promise." })
      }
    }
  })
}

/** The names by which code could learn that it runs in a check or on a TestClock. */
const modeNames = /^(isCheck|isOnTestClock|isTestClock|asTestClock|isManual|production|onTestClock|inModel|inReplay)$/

/** Whether the parent of an expression compares it, or takes it for a condition. */
const isTested = (node) =>
  node.parent.test === node || ["BinaryExpression", "LogicalExpression", "UnaryExpression"].includes(node.parent.type)

/** A feature of durable actors calls `Mode`, so that each difference between a test and production has one place. */
const noAskingForMode = {
  create: (context) => {
    const report = (node) =>
      context.report({
        node,
        message: "Do not ask whether this runs in a check or a test. Call a member of runtime/Mode.ts, or add one."
      })
    return {
      Identifier(node) {
        const value = node.parent.property === node ? node.parent : node
        if (modeNames.test(node.name) || (node.name === "controls" && isTested(value))) report(node)
      },
      BinaryExpression(node) {
        if (node.operator === "in" && /^(hosting|isManual)$/.test(node.left.value)) report(node)
      }
    }
  }
}

export default {
  meta: { name: "house" },
  rules: {
    "await-property": awaitProperty,
    "no-spread-push": noSpreadPush,
    "no-asking-for-mode": noAskingForMode,
    "no-wall-clock": noWallClock,
    "use-fibers": useFibers
  }
}
