//! `cargo xtask jar`: the Java package of packages/java/, with the program `shore` for this platform.

use std::env::consts::{ARCH, EXE_SUFFIX, OS};
use std::fs;
use std::path::{Path, PathBuf};

use crate::runner::{Outcome, Run, target_directory};
use crate::{binary, native, setup};

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// packages/java/pom.xml compiles with the libraries of Spring Boot 3.5, and the same classes must work with these.
const NEWEST_SPRING_BOOT: &str = "4.2.1";

pub fn run(_: &[String]) -> Outcome {
    setup::java()?;
    let folder = target_directory().join("java");
    let jar = build(&binary::build_program()?, &folder)?;
    println!("\n{}", usage(&jar));
    Ok(())
}

/// Tests a jar with the debug build. It has its own folder, because projects can refer to the file of [`run`].
pub fn test() -> Outcome {
    let folder = target_directory().join("java-debug");
    let jar = build(&native::program_path("shore")?, &folder)?;
    maven(&folder).args(["test"]).go()?;
    maven(&folder).args(["surefire:test", &format!("-Dspring-boot.version={NEWEST_SPRING_BOOT}")]).go()?;
    Run::line("node tests/guides/run.mjs java").env("SHORE_JAR", jar).go()
}

/// Returns the path of the jar.
fn build(program: &Path, folder: &Path) -> Outcome<PathBuf> {
    // Maven would pack the files of an earlier build too.
    let _ = fs::remove_dir_all(folder);
    let programs = folder.join("bin").join(platform());
    let copy =
        fs::create_dir_all(&programs).and_then(|()| fs::copy(program, programs.join(format!("shore{EXE_SUFFIX}"))));
    copy.map_err(|error| format!("cannot copy {} to {}: {error}", program.display(), programs.display()))?;
    maven(folder).args(["--quiet", "package", "-Dmaven.test.skip"]).go()?;
    Ok(folder.join(format!("kafka-shore-{VERSION}.jar")))
}

fn maven(folder: &Path) -> Run {
    let program = if cfg!(windows) { "mvn.cmd" } else { "mvn" };
    Run::new(program).args(["--batch-mode", &format!("-Dshore.directory={}", folder.display())]).within("packages/java")
}

/// The name under which ShoreBinary.java looks for the program.
fn platform() -> String {
    let architecture = match ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    };
    format!("{OS}-{architecture}")
}

fn usage(jar: &Path) -> String {
    // In a Gradle script, a backslash would begin an escape.
    let path = jar.display().to_string().replace('\\', "/");
    let coordinates = format!("-DgroupId=kafka-shore -DartifactId=kafka-shore -Dversion={VERSION} -Dpackaging=jar");
    format!(
        r#"The jar has the program for {platform}. For Maven, install it with

    mvn install:install-file "-Dfile={path}" {coordinates}

and add this to pom.xml:

    <dependency>
      <groupId>kafka-shore</groupId>
      <artifactId>kafka-shore</artifactId>
      <version>{VERSION}</version>
      <scope>test</scope>
    </dependency>

For Gradle, add this to the dependencies:

    testImplementation(files("{path}"))

docs/guides/java.md has the first tests."#,
        platform = platform()
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_package_and_its_guide_have_the_version_of_the_program() {
        let version = format!("<artifactId>kafka-shore</artifactId>\n  <version>{VERSION}</version>");
        assert!(include_str!("../../packages/java/pom.xml").contains(&version));
        assert!(include_str!("../../docs/guides/java.md").contains(&version));
    }
}
