<!-- `cargo xtask jar` builds this package, and `cargo xtask test` tests it in the part `java` of the long run. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>kafka-shore</groupId>
  <artifactId>kafka-shore</artifactId>
  <version>0.1.0</version>
  <description>A Kafka cluster for tests, with no Docker</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>

  <properties>
    <!-- Gets the jar. Its folder `bin` has the programs to include, such as bin/linux-amd64/shore. -->
    <shore.directory>${project.basedir}/../../target/java</shore.directory>
    <!-- The oldest supported version. The tests run the same classes with Boot 4's libraries too. -->
    <spring-boot.version>3.5.16</spring-boot.version>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>org.springframework.boot</groupId>
        <artifactId>spring-boot-dependencies</artifactId>
        <version>${spring-boot.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <!-- The jar brings no dependency. Its users have JUnit if they use the extension, and Spring for the annotation. -->
  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework.kafka</groupId>
      <artifactId>spring-kafka-test</artifactId>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>org.springframework.kafka</groupId>
      <artifactId>spring-kafka</artifactId>
      <scope>provided</scope>
    </dependency>
  </dependencies>

  <build>
    <directory>${shore.directory}</directory>
    <resources>
      <resource>
        <directory>src/main/resources</directory>
      </resource>
      <resource>
        <directory>${shore.directory}/bin</directory>
        <targetPath>kafkashore/bin</targetPath>
      </resource>
      <resource>
        <directory>..</directory>
        <targetPath>META-INF</targetPath>
        <includes>
          <include>LICENSE</include>
        </includes>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <artifactId>maven-resources-plugin</artifactId>
        <version>3.5.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
        <configuration>
          <compilerArgs>
            <!-- Class files of Spring and Kafka name annotations that are missing here. -->
            <arg>-Xlint:all,-classfile,-processing,-path</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <version>3.7.0</version>
        <configuration>
          <!-- The tests use the program in the jar, and keep its copy out of the developer's home. -->
          <argLine>"-Duser.home=${shore.directory}"</argLine>
          <environmentVariables>
            <SHORE></SHORE>
            <!-- A debug build has no page. -->
            <SHORE_PAGE>${project.basedir}/src/test/resources/page</SHORE_PAGE>
          </environmentVariables>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <version>3.5.1</version>
        <configuration>
          <archive>
            <addMavenDescriptor>false</addMavenDescriptor>
            <manifestEntries>
              <Automatic-Module-Name>kafkashore</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
